import { readdirSync, readFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import type { GeneratedMutant } from './generate.ts';
import type { RunTests } from './vitest.ts';
import type { Workspace } from './workspace.ts';

/** The tests that run the fuzzer, or compare the text of the build and so would fail for harmless mutants. */
const NOT_UNIT_TESTS = /^test\/(lab\/(zoo|fuzz|cli\/fuzzing)\b|tools\/|examples\/ci\.)/;

/** Returns the text of each test file, by its path. */
export function readTestFiles(repository: string): Map<string, string> {
  const paths = readdirSync(join(repository, 'test'), { recursive: true, encoding: 'utf8' })
    .map((name) => `test/${name.replaceAll('\\', '/')}`)
    .filter((path) => path.endsWith('.test.ts') && !NOT_UNIT_TESTS.test(path));
  return new Map(paths.sort().map((path) => [path, readFileSync(join(repository, path), 'utf8')]));
}

/**
 * Divides the test files into four batches, the most related to a source file first: those that import it or are
 * named after it, those in the matching folder, those of its layer, and all others.
 */
export function batchesFor(source: string, testFiles: ReadonlyMap<string, string>): string[][] {
  const folder = `${dirname(source).replace(/^src/, 'test')}/`;
  const layer = `test/${source.split('/')[1]}/`;
  const batches: [string[], string[], string[], string[]] = [[], [], [], []];
  for (const [path, text] of testFiles) {
    const isNamedAfter = path.startsWith(layer) && basename(path).startsWith(basename(source, '.ts'));
    if (isNamedAfter || text.includes(`/${source}'`)) batches[0].push(path);
    else if (`${dirname(path)}/` === folder) batches[1].push(path);
    else batches[path.startsWith(layer) ? 2 : 3].push(path);
  }
  return batches;
}

export interface TestStage {
  readonly workspace: Pick<Workspace, 'withMutant'>;
  readonly runTests: RunTests;
  /** The test files that have failed without a mutant. `killByTests` adds to them, and does not run them. */
  readonly unreliable: Set<string>;
}

/**
 * Runs batches of test files on a mutant, and returns the first file that kills it, or null. A file kills the
 * mutant only if it fails with the mutant, then passes without it, and then fails with it again. Otherwise a
 * flaky or broken test would count as a kill.
 */
export async function killByTests(
  mutant: GeneratedMutant,
  batches: readonly (readonly string[])[],
  stage: TestStage,
): Promise<string | null> {
  const { workspace, runTests, unreliable } = stage;
  const runMutated = (files: readonly string[]) => workspace.withMutant(mutant, () => runTests(files));
  for (const batch of batches) {
    let left = batch.filter((file) => !unreliable.has(file));
    while (left.length > 0) {
      const failure = await runMutated(left);
      if (failure === null) break;
      const suspect = failure.file ?? (left.length === 1 ? left[0] : undefined);
      if (suspect === undefined) {
        // The run hung or crashed in an unknown file, so search each half of the batch.
        const half = left.length >> 1;
        const killer = await killByTests(mutant, [left.slice(0, half), left.slice(half)], stage);
        if (killer !== null) return killer;
        break;
      }
      if ((await runTests([suspect])) !== null) unreliable.add(suspect);
      else if ((await runMutated([suspect])) !== null) return suspect;
      left = left.filter((file) => file !== suspect);
    }
  }
  return null;
}
