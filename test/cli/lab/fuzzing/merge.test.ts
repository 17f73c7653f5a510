import { existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { runProgram } from '../../../../cli/program.ts';
import {
  type Counterexample,
  formatShardResult,
  type ShardResult,
} from '../../../../lab/kontiki-tests/fuzz/shard-result.ts';
import { testMachine } from '../../../lab/cli/test-machine.ts';
import { noRunner } from '../../../support/cli.ts';
import { temporaryFolder } from '../../../support/folders.ts';

function shard(part: number, changes: Partial<ShardResult> = {}): string {
  const totals = {
    runs: 10,
    inconclusive: 2,
    virtualMs: 1_000,
    wallMs: 500,
    injected: { crash: 2 },
    planned: 4,
    missed: 0,
    situations: {},
    counterexamples: [],
  };
  const campaign = { build: 'abc', seed: 7, shard: { part, of: 3 } };
  return formatShardResult({ ...campaign, interrupted: false, ...totals, ...changes });
}

function counterexample(checker: string, seed: number, duration: number): Counterexample {
  const settings = { cluster: { replicas: 3 }, network: {}, disk: {}, workload: {}, expect: {} };
  return {
    kind: `${checker}: wrong`,
    times: 2,
    candidate: { seed, document: { name: 'fuzz', ...settings, duration, timeline: [] } },
    violation: { checker, message: 'wrong', atMs: 1 },
    failureRate: null,
  };
}

/** Merges files with the given texts, named a.json, b.json and so on. */
async function merge(...texts: string[]) {
  const folder = temporaryFolder();
  const files = texts.map((text, at) => {
    const file = join(folder, `${'abcd'[at]}.json`);
    writeFileSync(file, text);
    return file;
  });
  const [out, junit] = [join(folder, 'found'), join(folder, 'fuzz.xml')];
  const env = testMachine();
  const code = await runProgram(['merge', ...files, '--out', out, '--junit', junit], env, noRunner);
  const textOf = (parts: string[]): string => parts.join('').replaceAll(join(folder, '/'), '');
  return {
    code,
    stdout: textOf(env.printed),
    stderr: textOf(env.errors),
    saved: existsSync(out) ? readdirSync(out).sort() : [],
    xml: existsSync(junit) ? readFileSync(junit, 'utf8') : null,
  };
}

describe('kontiki merge', () => {
  it.each([
    ['is merged too', ['a.json', 'b.json']],
    ['is taken from the list, as in `--junit *.json`', ['b.json']],
  ])('does not overwrite a result that --junit names and that %s', async (_, merged) => {
    const folder = temporaryFolder();
    writeFileSync(join(folder, 'a.json'), shard(1));
    writeFileSync(join(folder, 'b.json'), shard(2));
    const paths = ['a.json', ...merged].map((name) => join(folder, name));
    expect(await runProgram(['merge', '--junit', ...paths], testMachine(), noRunner)).toBe(2);
    expect(readFileSync(join(folder, 'a.json'), 'utf8')).toBe(shard(1));
  });

  it('adds up missed faults and situations, and refuses shards with another focus', async () => {
    const reach = { planned: 40, missed: 1, situations: { 'tcp: a reset': 1, 'tcp: a timeout': 0 } };
    expect((await merge(shard(1, reach), shard(2, reach), shard(3))).stdout).toContain(
      '2 of 84 planned faults missed (2.3%); 1 of 2 situations reached, 1 in at least 1% of the runs\n',
    );
    const { code, stdout } = await merge(shard(1), shard(2), shard(3, { focus: 'tcp' }));
    expect([code, stdout]).toEqual([2, '']);
  });

  it('adds up the shards, in whatever order they are given', async () => {
    const { code, stdout, xml } = await merge(shard(3), shard(1), shard(2));
    expect(stdout).toBe(
      '3 of 3 shards, seed 7: 30 runs, 6 inconclusive, 3.000 s of virtual time, 0 kinds of violation; faults injected: 6 crash\n' +
        '0 of 12 planned faults missed (0.0%)\n',
    );
    expect(xml).toContain('<testsuites tests="3" failures="0" time="1.500">');
    expect(code).toBe(0);
  });

  it('reports each kind of violation once, with its smallest scenario', async () => {
    const { code, stdout, saved, xml } = await merge(
      shard(3, {
        counterexamples: [counterexample('durability', 31, 2), counterexample('membership', 32, 5)],
      }),
      shard(2),
      shard(1, { counterexamples: [counterexample('durability', 11, 9)] }),
    );
    expect(stdout).toContain('VIOLATION durability, 4 times in shards 1, 3\n');
    expect(stdout).toContain('VIOLATION membership, 2 times in shard 3\n');
    expect(saved).toEqual(['durability-31.yaml', 'membership-32.yaml']);
    expect(xml).toContain('<testsuites tests="5" failures="2"');
    expect(code).toBe(1);
  });

  it('fails if a shard is missing or was interrupted', async () => {
    const { code, stderr, xml } = await merge(shard(1), shard(3, { interrupted: true }));
    expect(stderr).toBe(
      'shard 2/3 is missing\nshard 3/3 was interrupted after 10 runs (b.json)\nThe campaign is incomplete.\n',
    );
    expect(xml).toContain('<testsuites tests="3" failures="2"');
    expect(code).toBe(2);
  });

  it('does not let a missing shard hide the violations of the others', async () => {
    const { code, saved } = await merge(shard(1, { counterexamples: [counterexample('durability', 11, 9)] }));
    expect([code, saved]).toEqual([1, ['durability-11.yaml']]);
  });

  const invalidScenario = counterexample('durability', 1, -1);
  it.each([
    ['b.json: found shard 1/3 again, after a.json', shard(1)],
    ['b.json: found seed 8, expected seed 7 as in a.json', shard(2, { seed: 8 })],
    ['b.json: found 4 shards, expected 3 shards as in a.json', shard(2, { shard: { part: 2, of: 4 } })],
    ['b.json: found build def of Kontiki, expected build abc of Kontiki', shard(2, { build: 'def' })],
    ['b.json: found invalid JSON, expected a file that `kontiki fuzz --json` wrote', shard(2).slice(0, 50)],
    ['b.json: found an invalid format', '{"version": 1, "results": []}'],
    ['b.json: found an invalid shard', shard(4)],
    [
      'found an invalid counterexamples.0.candidate.document',
      shard(2, { counterexamples: [invalidScenario] }),
    ],
    [
      'found an invalid counterexamples.0.violation.checker',
      shard(2, { counterexamples: [counterexample('../a', 1, 1)] }),
    ],
  ])('refuses and writes nothing: %s', async (message, second) => {
    const { code, stdout, stderr, xml } = await merge(shard(1), second);
    expect(stderr).toContain(message);
    expect([code, stdout, xml]).toEqual([2, '', null]);
  });
});

describe('kontiki fuzz --json', () => {
  it('refuses a shard without a seed and an unwritable file before it fuzzes', async () => {
    const env = testMachine();
    const file = join(temporaryFolder(), 'none', 'a.json');
    expect(await runProgram(['fuzz', '--shard', '1/2', '--json', file], env, noRunner)).toBe(2);
    expect(env.errors.join('')).toMatch(
      /^--seed: required with --shard and --json.*\n--json .* does not exist/,
    );
  });

  it('fails if the time expires before the first run, and so does a merge of its result', async () => {
    const env = testMachine();
    env.now = () => (env.nowMs += 1);
    const file = join(temporaryFolder(), 'a.json');
    expect(await runProgram(['fuzz', '--time', '1ms', '--jobs', '1', '--json', file], env, noRunner)).toBe(2);
    expect(env.errors.join('')).toContain('--time 1ms: expired before the first run');
    const { code, stderr, xml } = await merge(readFileSync(file, 'utf8'));
    expect([code, stderr]).toEqual([2, 'shard 1/1 made no runs (a.json)\nThe campaign is incomplete.\n']);
    expect(xml).toContain('<testsuites tests="1" failures="1"');
  });

  it('marks the result of an interrupted shard', async () => {
    const env = testMachine();
    env.printError = () => env.interrupt();
    const file = join(temporaryFolder(), 'a.json');
    expect(await runProgram(['fuzz', '--jobs', '1', '--json', file], env, noRunner)).toBe(130);
    expect((await merge(readFileSync(file, 'utf8'))).stderr).toContain(
      'shard 1/1 was interrupted after 0 runs',
    );
  });
});
