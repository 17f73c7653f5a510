import { readdirSync, readFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import type { GeneratedMutant } from './generate.ts';
import { findCulprit, inBatches, inParallel, type Stage } from './search.ts';
import type { FailedTest, RunTests } from './vitest.ts';

export const TEST_SCOPES = ['layers', 'own', 'all', 'related'] as const;
export type TestScope = (typeof TEST_SCOPES)[number];

export interface TestStage extends Stage {
  /** The text of each test file, by its path. */
  readonly files: ReadonlyMap<string, string>;
  readonly runTests: RunTests;
  readonly scope: TestScope;
  /** The test files that have changed together with the mutated lines. They run first, even in the scope `related`. */
  readonly changed: ReadonlySet<string>;
  /** The batches of files that each mutant is known to survive. */
  readonly survived: (mutant: GeneratedMutant) => readonly string[];
  readonly onSurvived: (mutant: GeneratedMutant, batch: string) => void;
}

/** The tests that run the fuzzer, or compare the text of the build and so would fail for harmless mutants. */
const NOT_UNIT_TESTS = /^test\/(lab\/(zoo|fuzz)\b|cli\/lab\/fuzzing\/|tools\/|examples\/ci\.)/;
const FILES_PER_BATCH = 20;
/** A layer with so few test files names them after behavior, and each of them runs most of its source files. */
const SMALL_LAYER_FILES_MAX = 15;

const isFast = (path: string): boolean => !path.endsWith('.long.test.ts');
const isInLayer = (path: string, source: string): boolean => path.startsWith(`test/${source.split('/')[1]}/`);

/** Whether a mutant of `source` that has survived its related files must meet this test file. */
function isInScope(path: string, source: string, { scope, changed }: TestStage): boolean {
  if (scope === 'all') return true;
  if (!isInLayer(path, source)) return false;
  return scope === 'own' || (isFast(path) && (scope === 'layers' || changed.has(path)));
}

/** Returns the text of each test file, by its path. */
export function readTestFiles(repository: string): Map<string, string> {
  const paths = readdirSync(join(repository, 'test'), { recursive: true, encoding: 'utf8' })
    .map((name) => `test/${name.replaceAll('\\', '/')}`)
    .filter((path) => path.endsWith('.test.ts') && !NOT_UNIT_TESTS.test(path));
  return new Map(paths.sort().map((path) => [path, readFileSync(join(repository, path), 'utf8')]));
}

/**
 * Returns the test files that are likeliest to kill a mutant of a source file: those of its layer that are named
 * after it, and the fast ones that import it. In a small layer, all fast files count.
 */
export function relatedFiles(source: string, files: ReadonlyMap<string, string>): string[] {
  const layer = [...files.keys()].filter((path) => isInLayer(path, source));
  const isSmall = layer.length <= SMALL_LAYER_FILES_MAX;
  return layer.filter(
    (path) =>
      basename(path).startsWith(`${basename(source, '.ts')}.`) ||
      (isFast(path) && (isSmall || files.get(path)?.includes(`/${source}'`))),
  );
}

/**
 * Runs each mutant alone on its related files, and then the files in scope with all survivors enabled together. A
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

  await inParallel(mutants, jobs, async (mutant, at) => {
    onProgress(`running the related tests of mutant ${at + 1} of ${mutants.length}`);
    const related = relatedFiles(mutant.path, files);
    for (const batch of [related.filter(isFast), related.filter((path) => !isFast(path))])
      await testGroup(batch, [mutant]);
  });
  const rankOf = (path: string): number => (isFast(path) ? 0 : 2) + (stage.changed.has(path) ? 0 : 1);
  const paths = [...files.keys()].sort((a, b) => rankOf(a) - rankOf(b));
  const batches = inBatches(paths, Math.min(FILES_PER_BATCH, Math.ceil(paths.length / jobs) || 1));
  await inParallel(batches, jobs, async (batch, at) => {
    onProgress(`running batch ${at + 1} of ${batches.length} of test files with ${alive.size} mutants`);
    const due = batch.filter((path) => [...alive].some((one) => isInScope(path, one.path, stage)));
    if (due.length === 0) return;
    const name = `${due[0]} to ${due.at(-1)}, ${due.length} files`;
    const untested = mutants.filter((mutant) => !stage.survived(mutant).includes(name));
    await testGroup(due, untested);
    for (const mutant of untested) if (alive.has(mutant)) stage.onSurvived(mutant, name);
  });
}
