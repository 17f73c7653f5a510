import { execSync } from 'node:child_process';
import {
  cpSync,
  mkdirSync,
  readFileSync,
  realpathSync,
  renameSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';

const root = join(import.meta.dirname, '../..');
const { scripts: _, ...manifest } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'));

/** Packs some folders of the built package, unpacks it in `cwd`, and returns its folder. It has no dependencies there. */
export function packedPackage(cwd: string, folders: readonly string[]): string {
  // Pack a copy without scripts: npm 10 runs `prepare` even with --ignore-scripts, and other tests use the build.
  writeFileSync(join(cwd, 'package.json'), JSON.stringify(manifest));
  for (const folder of folders) cpSync(join(root, folder), join(cwd, folder), { recursive: true });
  execSync(`npm pack --silent && tar -xzf kontiki-${manifest.version}.tgz`, { cwd });
  return join(cwd, 'package');
}

/** Creates a project in `parent` that has the packed package installed, and returns its folder. It needs no network. */
export function projectWithPackage(parent: string): string {
  const [staging, project] = [join(parent, 'staging'), join(realpathSync(parent), 'project')];
  const built = ['src', 'lab', 'cli', 'bundle'].map((name) => `dist/${name}`);
  mkdirSync(staging);
  mkdirSync(join(project, 'node_modules'), { recursive: true });
  writeFileSync(join(project, 'package.json'), '{}');
  renameSync(packedPackage(staging, [...built, 'scenarios']), join(project, 'node_modules/kontiki'));
  for (const name of [...Object.keys(manifest.dependencies), 'prom-client', '@opentelemetry', 'vitest'])
    symlinkSync(join(root, 'node_modules', name), join(project, 'node_modules', name), 'junction');
  return project;
}
