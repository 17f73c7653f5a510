import { mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

export const THIS_BUILD = fileURLToPath(new URL('../../..', import.meta.url));

/** Creates a project in which the package `kontiki` is the built checkout `build`. */
export function createProject(directory: string, build: string): void {
  mkdirSync(join(directory, 'node_modules'), { recursive: true });
  symlinkSync(build, join(directory, 'node_modules', 'kontiki'), 'junction');
  // Without a manifest of its own, the project would import the checkout around it.
  writeFileSync(join(directory, 'package.json'), '{ "type": "module" }');
}
