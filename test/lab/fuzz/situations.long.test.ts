import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { runCampaign } from '../../../lab/kontiki-tests/fuzz/campaign.ts';
import { generateScenario } from '../../../lab/kontiki-tests/fuzz/generate-scenario.ts';
import { insertionsOf, withProbes } from '../../../lab/kontiki-tests/fuzz/probes.ts';
import { runCandidate } from '../../../lab/kontiki-tests/fuzz/run-candidate.ts';
import { focusable, pairsIn, probes, situationsOf } from '../../../lab/kontiki-tests/fuzz/situations.ts';
import { withLikelyTriggers } from '../../../lab/scenarios/generators/triggers.ts';
import { parseScenario } from '../../../lab/scenarios/parser/parse.ts';
import { runScenario } from '../../../lab/scenarios/runner/run-scenario.ts';
import { SimulatedRandom } from '../../../lab/worlds/world/simulated/engine/random.ts';
import { temporaryFolder } from '../../support/folders.ts';

describe('a probe', () => {
  const code = `function sign(n) {
    const isZero = n === 0;
    if (isZero)
        return 'zero';
    else if (Math.abs(n) > 9 &&
        n > 0) {
        return 'large';
    }
    if (n < 0)
        n = 'negative';
    else
        n = 'positive';
    return n;
}`;
  const probe = (at: string, when: string | null = null) => ({ situation: at, file: '', at, when });

  it.each([
    ['function sign', null, [0, 10, -1, 1]],
    ['const isZero', 'n > 0', [10, 1]],
    ['if (isZero)', null, [0]],
    ['Math.abs', null, [10]],
    ['n < 0', null, [-1]],
    ["n = 'negative'", null, [-1]],
    ["n = 'positive'", null, [1]],
  ])('at `%s` sees the calls that get there, and changes no result', (at, when, expected) => {
    let isSeen = false;
    const sign = new Function('kontikiProbe', `return ${withProbes(code, [probe(at, when)])}`)(
      (_: string, holds = () => true) => {
        isSeen ||= holds();
      },
    );
    const inputs = [0, 10, -1, 1];
    expect(inputs.map(sign)).toEqual(['zero', 'large', 'negative', 'positive']);
    const sees = (n: number) => {
      isSeen = false;
      sign(n);
      return isSeen;
    };
    expect(inputs.filter(sees)).toEqual(expected);
  });

  it('is left out if its text is missing or ambiguous, or is in the middle of a statement', () => {
    expect(insertionsOf(code, [probe('missing'), probe('return')])).toEqual([]);
    expect(insertionsOf('run(\n  first,\n);\n', [probe('first')])).toEqual([]);
  });
});

describe('the generator', () => {
  it('gives every scenario of a focused campaign its feature', () => {
    const random = SimulatedRandom.fromSeed(1);
    const lacking = focusable.filter((one) => one.isUsed?.(generateScenario(random, one)) === false);
    expect(lacking).toEqual([]);
  });

  it('draws every pair of features that can be combined', () => {
    const random = SimulatedRandom.fromSeed(1);
    const missing = new Set(situationsOf().slice(probes.length));
    const reached = probes.map(({ situation }) => situation);
    expect(missing).toContain('timers + persistence');
    for (let run = 0; run < 1_000 && missing.size > 0; run += 1)
      for (const pair of pairsIn(generateScenario(random), reached)) missing.delete(pair);
    expect([...missing]).toEqual([]);
  });

  it('lets a fault wait only for a trigger that another step causes', () => {
    const base = { name: '', cluster: { replicas: 3 }, network: {}, disk: {}, expect: {}, duration: 8 };
    const workload = { 'operations-per-second': 10 };
    const waiting = { at: 7_000, for: 100, fault: { when: 'configuration-changed', pause: 'it' } };
    const adjusted = (...others: { at: number; fault: Record<string, unknown> }[]) =>
      withLikelyTriggers(SimulatedRandom.fromSeed(1), { ...base, workload, timeline: [waiting, ...others] })
        .timeline[0];
    expect(adjusted()).toEqual({ ...waiting, fault: { pause: '1 random' } });
    expect(adjusted({ at: 500, fault: { membership: { any: 1 } } })).toEqual({ ...waiting, at: 500 });
  });
});

it('a campaign counts runs by situation, and adds up the missed faults', async () => {
  const [reached = '', other = ''] = situationsOf();
  const outcome = { violation: null, virtualMs: 1, injected: [], missed: 2, situations: [reached] };
  const pool = { runAll: async () => [outcome, outcome] };
  const { situations, missed } = await runCampaign({ pool, seed: 1, runsMax: 2, shouldStop: () => false });
  expect([situations.get(reached), situations.get(other), missed]).toEqual([2, 0, 4]);
});

it('a missed fault makes a fuzzer run inconclusive only if no other was injected, and any other run always', async () => {
  const missing = '{at: 0ms, for: 10ms, when: snapshot-received, pause: it}';
  const scenarioWith = (steps: string) =>
    parseScenario({
      text: `cluster: {replicas: 1}\nworkload: {operations-per-second: 10}\nduration: 1s\ntimeline: [${steps}]`,
      file: 'short.yaml',
    });
  const scenario = scenarioWith(`${missing}, {at: 900ms, for: 10ms, pause: n1}`);
  expect(await runCandidate({ scenario, seed: 1 })).toMatchObject({ missed: 1, isInconclusive: false });
  expect(await runCandidate({ scenario: scenarioWith(missing), seed: 1 })).toMatchObject({
    missed: 1,
    isInconclusive: true,
  });
  const skipped = scenarioWith('{at: 0ms, for: 10ms, unmount: n1}');
  expect(await runCandidate({ scenario: skipped, seed: 1 })).toMatchObject({
    injected: [],
    missed: 1,
    isInconclusive: true,
  });
  expect((await runScenario(scenario, { seed: 1, tellsSteps: false })).verdict).toBe('undecided');
});

it('a pair of features counts only if both have acted', () => {
  const base = { name: '', cluster: { replicas: 3 }, disk: {}, expect: {}, duration: 8, timeline: [] };
  const document = { ...base, network: { tcp: {} }, workload: { reads: 'lease' } };
  const reached = ['tcp: a message arrives', 'clients: a call succeeds'];
  expect(pairsIn(document, reached)).toEqual([]);
  expect(pairsIn(document, [...reached, 'leases: a lease serves a read'])).toEqual(['leases + tcp']);
});

it("a feature's property is passed only if the run gave it something to judge", async () => {
  const text =
    'cluster: {replicas: 1}\nworkload: {operations-per-second: 10, calls: {kinds: [pipeline]}}\nduration: 1s';
  const { checkers, notChecked } = await runScenario(parseScenario({ text, file: 'calls.yaml' }), {
    seed: 1,
  });
  expect(checkers).toContainEqual(expect.objectContaining({ name: 'requests-end', passed: true }));
  expect(notChecked).toEqual(
    expect.arrayContaining(['admin-right', 'names-the-cause', 'only-what-was-asked']),
  );
});

it('the fuzzer installs its probes without a deprecated API', () => {
  const main = join(import.meta.dirname, '../../../dist/cli/main.js');
  const words = ['--throw-deprecation', main, 'fuzz', '--runs', '1', '--seed', '1', '--jobs', '1'];
  const { status, stderr } = spawnSync(process.execPath, words, { cwd: temporaryFolder(), encoding: 'utf8' });
  expect(stderr).not.toContain('Deprecation');
  expect(status).toBe(0);
});
