import { readdirSync, readFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import type { GeneratedMutant } from './generate.ts';
import { findCulprit, inParallel, type Stage } from './search.ts';
import type { FailedTest, RunTests } from './vitest.ts';

export interface TestStage extends Stage {
  /** The text of each test file, by its path. */
  readonly files: ReadonlyMap<string, string>;
  readonly runTests: RunTests;
  readonly onlyRelated: boolean;
}

/** The tests that run the fuzzer, or compare the text of the build and so would fail for harmless mutants. */
const NOT_UNIT_TESTS = /^test\/(lab\/(zoo|fuzz)\b|cli\/lab\/fuzzing\/|tools\/|examples\/ci\.)/;
/** The folders that test the mutated code most directly. A kill there is cheaper to confirm than one elsewhere. */
const FIRST_FOLDERS = ['raft', 'node', 'client', 'host'];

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
    .filter(([path]) => path.startsWith(`test/${layer}/`))
    .filter(
      ([path, text]) => text.includes(`/${source}'`) || names.some((name) => basename(path).startsWith(name)),
    )
    .map(([path]) => path);
}

/**
 * Tries each mutant alone on its related test files, and then all remaining mutants together on every file. A
 * test kills a mutant only if it fails with that mutant alone, passes without it, and fails with it again.
 */
export async function killByTests(mutants: readonly GeneratedMutant[], stage: TestStage): Promise<void> {
  const { jobs, files, runTests, onProgress } = stage;
  const alive = new Set(mutants);
  const unreliable = new Set<string>();

  /** Returns whether the failure was traced to one mutant of the group. */
  const blame = async ({ file, name }: FailedTest, group: readonly GeneratedMutant[]): Promise<boolean> => {
    const fails = async (some: readonly GeneratedMutant[]): Promise<boolean> =>
      (await runTests([file], some, name)).failed !== undefined;
    if (await fails([])) {
      unreliable.add(file);
      stage.onIgnored(file);
      return false;
    }
    const culprit = await findCulprit(group, fails);
    if (culprit === undefined || !(await fails([culprit]))) return false;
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
      const { passed, failed } = await runTests(left, group);
      if (failed === undefined) return;
      // A file that killed a mutant runs again, because its later tests can kill others.
      const isRepeated = await blame(failed, group);
      left = left.filter((file) => !passed.includes(file) && (isRepeated || file !== failed.file));
    }
  };

  await inParallel(mutants, jobs, (mutant, at) => {
    onProgress(`running the related tests of mutant ${at + 1} of ${mutants.length}`);
    return testGroup(relatedFiles(mutant.path, files), [mutant]);
  });
  if (stage.onlyRelated) return;
  const folderOf = (path: string): string | undefined => path.match(/^test\/(\w[\w-]*)\//)?.[1];
  const folders = new Set([...FIRST_FOLDERS, ...[...files.keys()].map(folderOf)]);
  await inParallel([...folders], jobs, (folder) => {
    onProgress(`running test/${folder ?? ''} with ${alive.size} mutants`);
    return testGroup(
      [...files.keys()].filter((path) => folderOf(path) === folder),
      mutants,
    );
  });
}
