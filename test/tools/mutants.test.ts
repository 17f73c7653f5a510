import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { nodeEnvironment } from '../../lab/cli/node-environment.ts';
import type { CandidateRequest } from '../../lab/fuzz/run-candidate.ts';
import { packageFolder } from '../../lab/package.ts';
import { visitSyntax } from '../../tools/built-files.ts';
import { fuzzBaseline } from '../../tools/fuzz-mutants/fuzz-stage.ts';
import { applyMutant, type GeneratedMutant, mutantsOf, sampleOf } from '../../tools/fuzz-mutants/generate.ts';
import { formatSummary, Results } from '../../tools/fuzz-mutants/results.ts';
import { batchesFor, killByTests, readTestFiles } from '../../tools/fuzz-mutants/test-stage.ts';
import { Workspace } from '../../tools/fuzz-mutants/workspace.ts';
import { temporaryFolder } from '../lab/cli/test-machine.ts';

const path = 'src/raft/log/log.ts';
const mutantsIn = (code: string): GeneratedMutant[] => mutantsOf({ path, code, lineAt: () => 1 });
const threeCode = 'function f() { a(); b(); c(); }';
const [first, second, third] = mutantsIn(threeCode) as [GeneratedMutant, GeneratedMutant, GeneratedMutant];

describe('generated mutants', () => {
  test.each([
    ['if (a || b) return 1;', ['if (!(a || b)) return 1;']],
    ["return 'é😀' + (a ? 1 : 2);", ["return 'é😀' + (!(a) ? 1 : 2);"]],
    ['return (a) /* a > b */ <= (b);', ['return (a) /* a > b */ < (b);']],
    ['while (a > 0) {}', ['while (!(a > 0)) {}', 'while (a >= 0) {}']],
    ['while (true) break;', ['while (true) ;']],
    ['for (;;) { a(); return; }', ['for (;;) { ; return; }', 'for (;;) { a(); ; }']],
    ['switch (a) { case b: throw c; }', ['switch (a) { case b: ; }']],
    ['const a = b >> 1; return class extends a { constructor() { super(); } };', []],
  ])('%s', (body, expected) => {
    const inFunction = (text: string): string => `if (a < b) topLevel(); function f() { ${text} }`;
    const code = inFunction(body);
    expect(mutantsIn(code).map((one) => applyMutant(code, one))).toEqual(expected.map(inFunction));
  });

  const code = readFileSync(join(packageFolder, 'dist/src/raft/replication/heartbeats.js'), 'utf8');
  const all = mutantsIn(code);

  test('of real code are valid JavaScript, and have unique ids', () => {
    expect(all.length).toBeGreaterThan(30);
    expect(new Set(all.map(({ id }) => id)).size).toBe(all.length);
    for (const one of all) visitSyntax(applyMutant(code, one), () => {});
  });

  test('are sampled by the seed alone, and a larger sample extends a smaller one', () => {
    expect(sampleOf(all.toReversed(), 20, 1).slice(0, 5)).toEqual(sampleOf(all, 5, 1));
    expect(sampleOf(all, 5, 2)).not.toEqual(sampleOf(all, 5, 1));
  });

  test('are planted in a copy of the repository, and removed again after a failure', async () => {
    const repository = temporaryFolder();
    const built = (root: string): string => join(root, 'dist/src/raft/log/log.js');
    mkdirSync(join(built(repository), '..'), { recursive: true });
    writeFileSync(built(repository), threeCode);
    const workspace = new Workspace(repository);
    const texts = () => [repository, workspace.folder].map((root) => readFileSync(built(root), 'utf8'));
    await expect(workspace.withMutant(second, () => Promise.reject(texts()))).rejects.toEqual([
      threeCode,
      'function f() { a(); ; c(); }',
    ]);
    expect(texts()).toEqual([threeCode, threeCode]);
  });
});

test('a mutant is fuzzed only with the runs that reach it and that pass without it', async () => {
  const ran: CandidateRequest[] = [];
  // The imports reach the first mutant, runs 2 and 3 reach the second, and run 3 fails by itself.
  const reachedAfter = [[first], [], [second], [second]];
  const violation = { checker: 'durability', message: 'lost', atMs: 0 };
  const { reaching, violations } = await fuzzBaseline([first, second, third], {
    pool: {
      async runAll(requests) {
        ran.push(...requests);
        return [
          { signatures: [], violation: ran.length === 3 ? violation : null, virtualMs: 0, injected: [] },
        ];
      },
      async takeCoverage() {
        const ranges = (reachedAfter[ran.length] ?? []).map(({ start, end }) => ({
          startOffset: start,
          endOffset: end,
          count: 1,
        }));
        return [new Map([[path, [{ functionName: 'f', isBlockCoverage: true, ranges }]]])];
      },
    },
    seed: 1,
    runs: 3,
    signal: new AbortController().signal,
    onProgress: () => {},
  });
  expect([...reaching.values()].map((runs) => runs.map((one) => ran.indexOf(one) + 1))).toEqual([
    [1, 2],
    [2],
    [],
  ]);
  expect(violations).toEqual(['durability: lost']);
});

describe('testing a mutant with test files', () => {
  test('the most related files come first', () => {
    const files = new Map([
      ['test/host/imports.test.ts', "import '../../src/raft/log/log.ts';"],
      ['test/node/log.test.ts', ''],
      ['test/raft/log/log-limits.test.ts', ''],
      ['test/raft/log/other.test.ts', ''],
      ['test/raft/traces.test.ts', ''],
    ]);
    expect(batchesFor(path, files)).toEqual([
      ['test/host/imports.test.ts', 'test/raft/log/log-limits.test.ts'],
      ['test/raft/log/other.test.ts'],
      ['test/raft/traces.test.ts'],
      ['test/node/log.test.ts'],
    ]);
  });

  test('the tests that compare the text of the build or run the fuzzer are left out', () => {
    const files = [...readTestFiles(packageFolder).keys()];
    expect(files).toContain('test/raft/traces.test.ts');
    expect(files).not.toContain('test/lab/zoo.test.ts');
    expect(files).not.toContain('test/lab/cli/fuzzing/fuzz.test.ts');
  });

  /** Each file behaves as its name says. */
  async function killer(...batches: string[][]) {
    let isMutated = false;
    const started: string[] = [];
    const unreliable = new Set<string>();
    const file = await killByTests(first, batches, {
      unreliable,
      workspace: {
        withMutant(_, work) {
          isMutated = true;
          return work().finally(() => {
            isMutated = false;
          });
        },
      },
      async runTests(files) {
        for (const file of files) {
          const isFlake = file === 'flaky' && !started.includes(file);
          started.push(file);
          if (file === 'broken' || isFlake || (file === 'kills' && isMutated)) return { file };
          if (file === 'hangs' && isMutated) return { file: undefined };
        }
        return null;
      },
    });
    return { file, started, unreliable: [...unreliable] };
  }

  test('testing stops at the first kill', async () => {
    const { file, started } = await killer(['passes'], [], ['kills'], ['later']);
    expect([file, started.includes('later')]).toEqual(['kills', false]);
  });

  test('broken and flaky files kill nothing, and do not hide a file that does', async () => {
    expect(await killer(['broken', 'flaky', 'passes'])).toMatchObject({ file: null, unreliable: ['broken'] });
    expect((await killer(['broken', 'flaky', 'kills'])).file).toBe('kills');
  });

  test('a file that hangs with the mutant kills it', async () => {
    expect((await killer(['a', 'b', 'c', 'hangs', 'd'])).file).toBe('hangs');
  });
});

test('saved verdicts are resumed and summed up, but only with the same settings', () => {
  const folder = temporaryFolder();
  const open = (settings: string): Results => new Results(folder, settings, nodeEnvironment());
  open('--runs 5').write(first, { killedBy: 'fuzzer', detail: 'durability' });
  open('--runs 5').write(third, { killedBy: null, detail: 'not reached' });
  const problems: string[] = [];
  expect(formatSummary(open('--runs 5').read([first, second, third], problems), 3)).toBe(
    '\n3 mutants: 1 killed by the fuzzer, 0 only by tests, 1 survived, 1 not tested yet\n' +
      `SURVIVED  ${path}:1  drop  c();\n          not reached\n`,
  );
  expect(problems).toEqual([]);
  open('--runs 6').read([first], problems);
  writeFileSync(join(folder, `${second.id}.json`), '{');
  open('--runs 5').read([second], problems);
  expect(problems).toEqual([
    expect.stringContaining('found a verdict for --runs 5, expected --runs 6'),
    expect.stringContaining('found no valid verdict'),
  ]);
});
