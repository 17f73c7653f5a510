import { readdirSync, readFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import type { GeneratedMutant } from './generate.ts';
import { findCulprit, inBatches, inParallel, type Stage } from './search.ts';
import type { FailedTest, RunTests } from './vitest.ts';

export interface TestStage extends Stage {
  /** The text of each test file, by its path. */
  readonly files: ReadonlyMap<string, string>;
  readonly runTests: RunTests;
  readonly onlyRelated: boolean;
  /** The batches of files that each mutant is known to survive. */
  readonly survived: (mutant: GeneratedMutant) => readonly string[];
  readonly onSurvived: (mutant: GeneratedMutant, batch: string) => void;
}

/** The tests that run the fuzzer, or compare the text of the build and so would fail for harmless mutants. */
const NOT_UNIT_TESTS = /^test\/(lab\/(zoo|fuzz)\b|cli\/lab\/fuzzing\/|tools\/|examples\/ci\.)/;
/** The folders that test the mutated code most directly. A kill there is cheaper to confirm than one elsewhere. */
const FIRST_FOLDERS =
  /^test\/(raft|node|client|host|definition|coordination|level|sqlite|service|admin|common|adapters|metrics)\//;
const FILES_PER_BATCH = 20;

/** Whether this is one of the fast tests of the mutated layers. The others mostly run simulations or real processes. */
export function isLayerTest(path: string): boolean {
  return FIRST_FOLDERS.test(path) && !path.endsWith('.long.test.ts');
}

/** Whether this test, fast or slow, is in the folder that corresponds to the source file's layer. */
export function isOwnTest(path: string, source: string): boolean {
  return path.startsWith(`test/${source.split('/')[1]}/`);
}

/** Returns the text of each test file, by its path. */
export function readTestFiles(repository: string): Map<string, string> {
  const paths = readdirSync(join(repository, 'test'), { recursive: true, encoding: 'utf8' })
    .map((name) => `test/${name.replaceAll('\\', '/')}`)
    .filter((path) => path.endsWith('.test.ts') && !NOT_UNIT_TESTS.test(path));
  return new Map(paths.sort().map((path) => [path, readFileSync(join(repository, path), 'utf8')]));
}

/** Returns the test files of a source file's layer that import it, or are named after it or its folder. */
export function relatedFiles(source: string, files: ReadonlyMap<string, string>): string[] {
  const layer = source.split('/')[1];
  const names = [basename(source, '.ts'), basename(dirname(source))].filter((name) => name !== layer);
  return [...files]
    .filter(([path]) => isOwnTest(path, source))
    .filter(
      ([path, text]) => text.includes(`/${source}'`) || names.some((name) => basename(path).startsWith(name)),
    )
    .map(([path]) => path);
}

/**
 * Runs every file with all remaining mutants enabled together, or with `onlyRelated` each mutant on its own files. A
 * test kills a mutant only if it fails with that mutant alone, passes without it, and fails with it again.
 */
export async function killByTests(mutants: readonly GeneratedMutant[], stage: TestStage): Promise<void> {
  const { jobs, files, runTests, onProgress } = stage;
  const alive = new Set(mutants);
  const unreliable = new Set<string>();

  /** Returns whether the failure was traced to one mutant of the group. */
  const blame = async (
    { file, name }: FailedTest,
    group: readonly GeneratedMutant[],
    reachedInGroup: readonly string[] = [],
  ): Promise<boolean> => {
    const fails = async (some: readonly GeneratedMutant[]): Promise<boolean> =>
      some.length > 0 && (await runTests([file], some, name)).failed !== undefined;
    const { failed, reached = [] } = await runTests([file], [], name);
    if (failed !== undefined) {
      unreliable.add(file);
      stage.onIgnored(file);
      return false;
    }
    // Only a mutant that the test reaches can fail it alone. The likeliest one is the last that was reached before
    // the failure, because the earlier tests have survived the others.
    const suspects = group.filter(({ id }) => reached.length === 0 || reached.includes(id));
    suspects.sort((a, b) => reachedInGroup.indexOf(b.id) - reachedInGroup.indexOf(a.id));
    const isLikeliest = await fails(suspects.slice(0, 1));
    const culprit = isLikeliest ? suspects[0] : await findCulprit(suspects.slice(1), fails);
    if (culprit === undefined || (!isLikeliest && !(await fails([culprit])))) return false;
    if (alive.delete(culprit))
      stage.onVerdict(culprit, { killedBy: 'tests', detail: `${file}: ${name ?? ''}` });
    return true;
  };

  const testGroup = async (batch: readonly string[], members: readonly GeneratedMutant[]): Promise<void> => {
    let left = batch;
    while (true) {
      left = left.filter((file) => !unreliable.has(file));
      const group = members.filter((mutant) => alive.has(mutant));
      if (left.length === 0 || group.length === 0) return;
      const { passed, failed, reached } = await runTests(left, group);
      if (failed === undefined) return;
      // A file that killed a mutant runs again, because its later tests can kill others.
      const isRepeated = await blame(failed, group, reached);
      left = left.filter((file) => !passed.includes(file) && (isRepeated || file !== failed.file));
    }
  };

  if (stage.onlyRelated) {
    return inParallel(mutants, jobs, (mutant, at) => {
      onProgress(`running the related tests of mutant ${at + 1} of ${mutants.length}`);
      return testGroup(relatedFiles(mutant.path, files), [mutant]);
    });
  }
  const paths = [...files.keys()].sort((a, b) => Number(isLayerTest(b)) - Number(isLayerTest(a)));
  const batches = inBatches(paths, Math.min(FILES_PER_BATCH, Math.ceil(paths.length / jobs) || 1));
  await inParallel(batches, jobs, async (batch, at) => {
    onProgress(`running batch ${at + 1} of ${batches.length} of test files with ${alive.size} mutants`);
    const name = `${batch[0]} to ${batch.at(-1)}`;
    const untested = mutants.filter((mutant) => !stage.survived(mutant).includes(name));
    await testGroup(batch, untested);
    for (const mutant of untested) if (alive.has(mutant)) stage.onSurvived(mutant, name);
  });
}
