import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { onTestFinished } from 'vitest';
import { scratchFolder } from '../../../cli/scratch-folder.ts';
import { mutants } from '../../../lab/kontiki-tests/zoo/mutants.ts';
import { plant } from '../../../lab/kontiki-tests/zoo/plant.ts';
import { packageFolder } from '../../../src/tooling/package.ts';

/** The exports of a mutated build that tests use. */
export type MutatedBuild = typeof import('../../../lab/index.ts') &
  typeof import('../../../lab/user-tests/certification/certify.ts') &
  typeof import('../../../src/storage/index.ts');

/** Plants the named mutant in a copy of the build and imports that copy. It is deleted after the test. */
export async function mutatedBuild(name: string): Promise<MutatedBuild> {
  const load = plantedCopy(name);
  return {
    ...(await load('lab/index.js')),
    ...(await load('lab/user-tests/certification/certify.js')),
    ...(await load('src/storage/index.js')),
  };
}

/** Like `mutatedBuild`, but imports only `kontiki/sqlite`. */
export function mutatedSqlite(name: string): Promise<typeof import('../../../src/sqlite/index.ts')> {
  return plantedCopy(name)('src/sqlite/index.js');
}

/** Returns a function that imports a file of the mutated copy. */
export function plantedCopy(name: string) {
  const copy = plantedFolder(name);
  return (file: string) => import(pathToFileURL(join(copy, file)).href);
}

/** Returns the folder of a mutated copy of the build. It is deleted after the test. */
export function plantedFolder(name: string): string {
  const mutant = mutants.find((one) => one.name === name);
  if (mutant === undefined) throw new Error(`there is no mutant named ${name}`);
  // The copy must be inside the package, so that it resolves the same dependencies.
  const copy = scratchFolder(join(packageFolder, '.kontiki'), 'mutant-', 'a mutated copy of the build');
  onTestFinished(() => rmSync(copy, { recursive: true, force: true }));
  plant(mutant, join(packageFolder, 'dist'), copy);
  return copy;
}
