import { mkdirSync, readFileSync, realpathSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { runInNewContext } from 'node:vm';
import { describe, expect, test } from 'vitest';
import { nodeEnvironment } from '../../cli/node-environment.ts';
import { packageFolder } from '../../src/tooling/package.ts';
import { visitSyntax } from '../../tools/built-files.ts';
import { killByFuzzing } from '../../tools/fuzz-mutants/fuzz-stage.ts';
import { type GeneratedMutant, mutantsOf, sampleOf } from '../../tools/fuzz-mutants/generate.ts';
import { formatSummary, Results, type Verdict } from '../../tools/fuzz-mutants/results.ts';
import { ENABLED_VARIABLE, type Switch, withSwitches } from '../../tools/fuzz-mutants/switches.ts';
import {
  killByTests,
  readTestFiles,
  relatedFiles,
  type TestScope,
} from '../../tools/fuzz-mutants/test-stage.ts';
import { Workspace } from '../../tools/fuzz-mutants/workspace.ts';
import { temporaryFolder } from '../support/folders.ts';

const path = 'src/raft/log/log.ts';
const mutantsIn = (code: string): GeneratedMutant[] => mutantsOf({ path, code, lineAt: () => 1 });
const threeCode = 'function f() { a(); b(); c(); }';
const three = mutantsIn(threeCode);
const [first, second, third] = three as [GeneratedMutant, GeneratedMutant, GeneratedMutant];

describe('generated mutants', () => {
  /** Runs the body of a function with one of its mutants, or with none. */
  function execute(body: string, enabled?: GeneratedMutant) {
    const code = `if (1 < 2) (function () { let n = 0; ${body} })();`;
    const mutants = mutantsIn(code);
    const globals = { process: { env: { [ENABLED_VARIABLE]: enabled?.id } }, mutantSwitches: new Map() };
    const result: unknown = runInNewContext(withSwitches(code, mutants), globals);
    const reached = [...globals.mutantSwitches.values()].map(({ isReached }: Switch) => isReached);
    return { mutants, result, reached };
  }

  test.each([
    ["return 'é😀' + (n || 3 ? 1 : 2);", 'é😀1', ['é😀2']],
    ['return (n) /* a > b */ <= (0);', true, [false]],
    ['if (n >= 0) n = 1; else n = 2; return n;', 1, [2, 2, 0, 1]],
    ['n < 0 ? (n = 5) : (n = 6); return n;', 6, [0, 5, 5]],
    ['switch (n) { case 0: break; default: return 7; } return 8;', 8, [7]],
    ['try { throw 1; } catch { return; } return 2;', undefined, [2, 2]],
    ['return new (class extends Array { constructor() { super(8 >> 1); } })().length;', 4, []],
  ])('%s', (body, original, mutated) => {
    const { mutants, result } = execute(body);
    expect([result, mutants.map((one) => execute(body, one).result)]).toEqual([original, mutated]);
  });

  test('are reached only where they would change what the code does', () => {
    expect(execute('return [n < 1, n < 0, n && n > 0];').reached).toEqual([false, true, false]);
  });

  const code = readFileSync(join(packageFolder, 'dist/src/raft/replication/heartbeats.js'), 'utf8');
  const all = mutantsIn(code);

  test('of real code are valid JavaScript, and have unique ids', () => {
    expect(all.length).toBeGreaterThan(30);
    expect(new Set(all.map(({ id }) => id)).size).toBe(all.length);
    visitSyntax(withSwitches(code, all), () => {});
  });

  test('are sampled by the seed alone, and a larger sample extends a smaller one', () => {
    expect(sampleOf(all.toReversed(), 20, 1).slice(0, 5)).toEqual(sampleOf(all, 5, 1));
    expect(sampleOf(all, 5, 2)).not.toEqual(sampleOf(all, 5, 1));
  });

  test('are planted in a copy of the repository', () => {
    const repository = temporaryFolder();
    const built = (root: string): string => join(root, 'dist/src/raft/log/log.js');
    mkdirSync(join(built(repository), '..'), { recursive: true });
    writeFileSync(built(repository), threeCode);
    const exports = { '.': { types: './dist/src/raft/log/log.d.ts', default: './dist/bundle/log.js' } };
    writeFileSync(join(repository, 'package.json'), JSON.stringify({ name: 'kontiki', exports }));
    const { folder } = new Workspace(repository, [second]);
    expect(createRequire(join(folder, 'test.js')).resolve('kontiki')).toBe(realpathSync(built(folder)));
    expect(readFileSync(built(repository), 'utf8')).toBe(threeCode);
    expect(readFileSync(built(folder), 'utf8')).toBe(withSwitches(threeCode, [second]));
  });
});

function recordingStage() {
  const verdicts = new Map<GeneratedMutant, Verdict>();
  const ignored: string[] = [];
  const stage = {
    jobs: 1,
    onVerdict: (mutant: GeneratedMutant, verdict: Verdict) => verdicts.set(mutant, verdict),
    onProgress: () => {},
    onIgnored: (what: string) => ignored.push(what),
  };
  return { stage, ignored, details: () => three.map((mutant) => verdicts.get(mutant)?.detail) };
}

describe('testing mutants with the fuzzer', () => {
  /** Fuzzes with 12 runs, numbered from 1. Only the odd ones reach the third mutant. */
  async function fuzz(fails: (run: number, enabled: readonly GeneratedMutant[]) => boolean) {
    const { stage, details, ignored } = recordingStage();
    const requests = new Set<unknown>();
    await killByFuzzing(three, {
      ...stage,
      seed: 1,
      runs: 12,
      focusRuns: 0,
      coreRuns: 0,
      async run(request, enabled) {
        const run = [...requests.add(request)].indexOf(request) + 1;
        const violation = fails(run, enabled) ? { checker: 'durability', message: 'lost', atMs: 0 } : null;
        const reached = three.slice(0, 2 + (run % 2)).map(({ id }) => id);
        return { outcome: { violation, virtualMs: 0, injected: [] }, reached };
      },
    });
    return { details: details(), ignored };
  }

  test('kills are found both alone and in a group, and only in runs that reach the mutant', async () => {
    const fatalRuns = new Map([
      [first, 2],
      [second, 11],
      [third, 4],
    ]);
    expect((await fuzz((run, enabled) => enabled.some((one) => fatalRuns.get(one) === run))).details).toEqual(
      [
        'durability, in run 2 of the 12 that reach it',
        'durability, in run 11 of the 12 that reach it',
        '6 of 12 fuzzer runs reached it',
      ],
    );
  });

  test('a run that needs two mutants to fail, or none, kills nothing', async () => {
    expect(await fuzz((run, enabled) => run === 2 || enabled.length > 1)).toEqual({
      details: [11, 11, 6].map((runs) => `${runs} of 11 fuzzer runs reached it`),
      ignored: ['durability: lost'],
    });
  });

  test('a mutant is not blamed for the damage that an earlier one left in the thread', async () => {
    let isDamaged = false;
    const { details } = await fuzz((_, enabled) => (isDamaged ||= enabled.includes(first)));
    expect(details[1]).toBe('12 of 12 fuzzer runs reached it');
  });
});

describe('testing mutants with test files', () => {
  test('the related files are named after the source, or are fast and import it or belong to its small layer', () => {
    const source = 'src/raft/log/receive.ts';
    const files = new Map([
      ['test/raft/imports.test.ts', `import '../../${source}';`],
      ['test/raft/receive.long.test.ts', ''],
      ['test/raft/traces.test.ts', ''],
      ['test/raft/imports.long.test.ts', `import '../../${source}';`],
      ['test/node/receive.test.ts', ''],
    ]);
    expect(relatedFiles(source, files)).toEqual([...files.keys()].slice(0, 3));
    for (let at = 0; at < 20; at += 1) files.set(`test/raft/${at}.test.ts`, '');
    expect(relatedFiles(source, files)).toEqual([...files.keys()].slice(0, 2));
  });

  test('the tests that compare the text of the build or run the fuzzer are left out', () => {
    const files = [...readTestFiles(packageFolder).keys()];
    expect(files).toContain('test/raft/traces.test.ts');
    expect(files).not.toContain('test/lab/zoo.test.ts');
    expect(files).not.toContain('test/cli/lab/fuzzing/fuzz.long.test.ts');
  });

  /** Each file behaves as its name says. */
  async function runFiles(
    files: string[],
    scope: TestScope = 'all',
    survived = new Map<GeneratedMutant, string[]>(),
  ) {
    const { stage, details, ignored } = recordingStage();
    let flakes = 1;
    const fails = (file: string, enabled: readonly GeneratedMutant[]): boolean =>
      file.includes('broken') ||
      (file.includes('flaky') && flakes-- > 0) ||
      (file.includes('needs-two') && enabled.length > 1) ||
      three.some((mutant, at) => file.includes(`${at + 1}`) && enabled.includes(mutant));
    await killByTests(three, {
      ...stage,
      scope,
      changed: new Set(files.filter((file) => file.includes('changed'))),
      survived: (mutant) => survived.get(mutant) ?? [],
      onSurvived: (mutant, batch) => survived.set(mutant, [...(survived.get(mutant) ?? []), batch]),
      files: new Map(files.map((file) => [file, ''])),
      async runTests(batch, enabled) {
        const file = batch.find((one) => fails(one, enabled));
        if (file === undefined) return { passed: batch, failed: undefined };
        return { passed: batch.slice(0, batch.indexOf(file)), failed: { file, name: 'a test' } };
      },
    });
    return { details: details(), ignored };
  }

  test('one file can kill several mutants of a group', async () => {
    const files = ['test/node/kills-1-3', 'test/raft/log-kills-2'];
    const [unrelated, related] = files.map((file) => `${file}: a test`);
    expect((await runFiles(files)).details).toEqual([unrelated, related, unrelated]);
    expect((await runFiles(files, 'related')).details).toEqual([undefined, related, undefined]);
  });

  test.each([
    ['related', [false, false, false]],
    ['layers', [true, false, false]],
    ['own', [true, true, false]],
    ['all', [true, true, true]],
  ] as const)(
    'the scope %s runs the fast, slow and foreign tests of a large layer: %j',
    async (scope, kills) => {
      const others = [...'abcdefghijklmnopqrst'].map((name) => `test/raft/${name}`);
      const files = [...others, 'test/raft/kills-1', 'test/raft/kills-2.long.test.ts', 'test/node/kills-3'];
      expect((await runFiles(files, scope)).details.map(Boolean)).toEqual(kills);
      // A changed test of the layer runs in every scope, and before the others.
      const { details } = await runFiles([...files, 'test/raft/changed-1'], scope);
      expect(details[0]).toBe('test/raft/changed-1: a test');
    },
  );

  test('a campaign that resumes skips the files that a mutant has survived', async () => {
    const survived = new Map<GeneratedMutant, string[]>();
    await runFiles(['test/kills-1'], 'all', survived);
    expect([...survived.keys()]).toEqual([second, third]);
    survived.set(first, survived.get(second) ?? []);
    expect((await runFiles(['test/kills-1'], 'all', survived)).details).toEqual([
      undefined,
      undefined,
      undefined,
    ]);
  });

  test('files that are broken, flaky or need two mutants kill nothing, and hide no file that does', async () => {
    expect(await runFiles(['test/raft/log-flaky', 'test/broken', 'test/needs-two', 'test/kills-3'])).toEqual({
      details: [undefined, undefined, 'test/kills-3: a test'],
      ignored: ['test/broken'],
    });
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
