import { cpSync, existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Mutant } from './mutant.ts';

/**
 * Copies the build, and plants the bug there; the real one is never touched, and has no hook for it.
 *
 * @throws Error when the code is not as the animal knows it: then the animal has to be looked after.
 */
export function plant({ name, file, edits }: Mutant, build: string, into: string): void {
  for (const part of ['src', 'lab']) {
    if (!existsSync(join(build, part))) throw new Error(`there is no build in ${build}: run npm run build`);
    cpSync(join(build, part), join(into, part), {
      recursive: true,
      filter: (path) => !/\.(map|d\.ts)$/.test(path),
    });
  }
  const path = join(into, file);
  let code = readFileSync(path, 'utf8');
  for (const { find, plant } of edits) {
    const places = code.split(find).length - 1;
    if (places !== 1) {
      throw new Error(
        `${name} has to be planted in ${file} anew: what it replaces stands there ${places} times`,
      );
    }
    code = code.replace(find, () => plant);
  }
  writeFileSync(path, code);
}
