import { describe, expect, it } from 'vitest';
import { bucketOf } from '../../../lab/kontiki-tests/fuzz/bucket.ts';
import { runCampaign } from '../../../lab/kontiki-tests/fuzz/campaign.ts';
import { readDocument, toYaml } from '../../../lab/kontiki-tests/fuzz/candidate.ts';
import { counterexampleFile } from '../../../lab/kontiki-tests/fuzz/counterexample-file.ts';
import { generateScenario } from '../../../lab/kontiki-tests/fuzz/generate-scenario.ts';
import type { CandidateOutcome, CandidateRequest } from '../../../lab/kontiki-tests/fuzz/run-candidate.ts';
import { RunSchedule } from '../../../lab/kontiki-tests/fuzz/run-schedule.ts';
import { shrink } from '../../../lab/kontiki-tests/fuzz/shrink.ts';
import { focusable } from '../../../lab/kontiki-tests/fuzz/situations.ts';
import { inlinePool, type WorkerPool } from '../../../lab/kontiki-tests/fuzz/worker-pool.ts';
import { RECENT_FEATURES } from '../../../lab/scenarios/features/slots.ts';
import type { ScenarioDocument, Settings, StepDocument } from '../../../lab/scenarios/generators/document.ts';
import { restrictToFaultModel } from '../../../lab/scenarios/generators/fault-model.ts';
import { withServiceableLimits } from '../../../lab/scenarios/generators/generate-limits.ts';
import { parseScenario } from '../../../lab/scenarios/parser/parse.ts';
import { SimulatedRandom } from '../../../lab/worlds/world/simulated/engine/random.ts';

const violation = { checker: 'log-matching', message: 'n1 and n3 differ at entry 12', atMs: 5 };
const passingOutcome = { violation: null, virtualMs: 1, injected: [] };

/** Returns a worker pool that runs nothing, and reports a violation whenever `fails` returns true. */
function fakePool(
  fails: (scenario: string, seed: number) => boolean,
): WorkerPool & { readonly asked: CandidateRequest[] } {
  const asked: CandidateRequest[] = [];
  return {
    asked,
    async runAll(requests, shouldStop = () => false) {
      const outcomes: CandidateOutcome[] = [];
      for (const request of requests) {
        asked.push(request);
        const outcome = fails(JSON.stringify(request.scenario), request.seed)
          ? { ...passingOutcome, violation }
          : passingOutcome;
        outcomes.push(outcome);
        if (shouldStop(outcome)) break;
      }
      return outcomes;
    },
    close: () => Promise.resolve(),
  };
}

describe('a limit on client connections', () => {
  it('is raised if the workload has gained clients since it was drawn', () => {
    const limitFor = (tcp: Settings) => {
      const workload = { clients: 6, outside: 'all' };
      const document = { name: 'a', cluster: { replicas: 3 }, network: { tcp }, workload };
      return Object(withServiceableLimits(document as unknown as ScenarioDocument).network.tcp)[
        'client-connections'
      ];
    };
    const limits = [{ 'client-connections': 1 }, { 'client-connections': 9 }, {}].map(limitFor);
    expect(limits).toEqual([6, 9, undefined]);
  });
});

describe('an inconclusive run', () => {
  it('is counted by the campaign, and is no finding', async () => {
    const outcomes: CandidateOutcome[] = [];
    for (const timeline of ['[]', '[{at: 0ms, for: 2s, crash: all}]']) {
      const scenario = parseScenario({ text: `duration: 2s\ntimeline: ${timeline}`, file: 'short.yaml' });
      outcomes.push(...(await inlinePool.runAll([{ scenario, seed: 1 }])));
    }
    const pool = { runAll: () => Promise.resolve(outcomes) };
    const { runs, inconclusive, findings } = await runCampaign({
      pool,
      seed: 1,
      runsMax: 2,
      shouldStop: () => false,
    });
    expect([runs, inconclusive, findings.size]).toEqual([2, 1, 0]);
  });
});

describe('a fuzzer worker pool', () => {
  it('starts no more runs once the stop condition is met', async () => {
    const scenario = parseScenario({ text: 'duration: 1s', file: 'short.yaml' });
    const requests = [1, 2, 3].map((seed) => ({ scenario, seed }));
    expect(await inlinePool.runAll(requests, () => true)).toHaveLength(1);
    expect(await inlinePool.runAll(requests)).toHaveLength(3);
  });
});

describe('randomly generated scenarios', () => {
  it('are valid in over 90% of cases', () => {
    const random = SimulatedRandom.fromSeed(1);
    const documents = Array.from({ length: 300 }, () => generateScenario(random));
    expect(documents.filter((document) => readDocument(document) !== null).length).toBeGreaterThan(270);
  });

  it('parse the same in memory as from their YAML files', () => {
    const random = SimulatedRandom.fromSeed(2);
    let compared = 0;
    for (let count = 0; count < 50; count += 1) {
      const document = generateScenario(random);
      const read = readDocument(document);
      if (read === null) continue;
      const fromFile = parseScenario({ text: toYaml(document), file: 'fuzz' });
      const timeline = fromFile.timeline.map((step, at) => ({ ...step, line: read.timeline[at]?.line }));
      expect(read).toEqual({ ...fromFile, timeline });
      compared += 1;
    }
    expect(compared).toBeGreaterThan(40);
  });

  it('wipe, corrupt or move at most one server, and keep clock drift within the configured bound when leases are used', () => {
    const step = (fault: Settings): StepDocument => ({ at: 5, for: 1_000, fault });
    const timeline = [
      step({ wipe: 'leader' }),
      step({ clock: { on: 'all', rate: 0.3 } }),
      step({ wipe: 'one follower' }),
      step({ clock: { on: 'n1', offset: '-3s' } }),
    ];
    const document = { ...generateScenario(SimulatedRandom.fromSeed(1)), timeline };
    const faultsOf = (cluster: Settings) =>
      restrictToFaultModel({ ...document, cluster: { ...cluster, replicas: 3 } }).timeline.map(
        ({ fault }) => fault,
      );
    expect(faultsOf({})).toEqual([timeline[0]?.fault, timeline[1]?.fault, timeline[3]?.fault]);
    // With lease reads, clock rates must stay within the configured drift.
    expect(faultsOf({ 'clock-drift': '20%' })).toEqual([
      { wipe: 'leader' },
      { clock: { on: 'all', rate: 0.9 } },
      { clock: { on: 'n1', offset: '-3s' } },
    ]);
  });

  it('damage a minority of named replicas any number of times, and redundant files anywhere', () => {
    const rot = (on: string, what: string): StepDocument => ({ at: 5, fault: { disk: { on, rot: what } } });
    const tolerated = [rot('n1', 'blocks'), rot('n2', 'floor'), rot('n1', 'identity'), rot('n3', 'indexes')];
    const timeline = [...tolerated, rot('n3', 'blocks'), { at: 5, for: 5, fault: { wipe: 'leader' } }];
    const document = { ...generateScenario(SimulatedRandom.fromSeed(1)), cluster: { replicas: 5 }, timeline };
    expect(restrictToFaultModel(document).timeline).toEqual(tolerated);
  });

  it('unmount directories once, and then lose no other server and change no members', () => {
    const step = (fault: Settings): StepDocument => ({ at: 5, for: 5, fault });
    const tolerated = [step({ unmount: 'all' }), step({ crash: 'leader' })];
    const others = [
      { unmount: 'minority' },
      { wipe: 'leader' },
      { membership: { any: 1 } },
      { group: { name: 'g2', do: 'recreate' } },
      { disk: { on: 'all followers', rot: 'snapshots' } },
    ];
    const timeline = [...tolerated, ...others.map(step)];
    const document = { ...generateScenario(SimulatedRandom.fromSeed(1)), cluster: { replicas: 5 }, timeline };
    expect(restrictToFaultModel(document).timeline).toEqual(tolerated);
  });

  it('never combine two faults that the cluster tolerates only separately', () => {
    const step = (fault: Settings): StepDocument => ({ at: 5, for: 1_000, fault });
    const jump = step({ clock: { on: 'n1', offset: '-3s' } });
    const pause = step({ pause: 'leader' });
    const link = step({ partition: { on: 'leader', from: 'one follower' } });
    const hang = step({ disk: { on: 'leader', hang: true } });
    const wipe = step({ wipe: 'leader' });
    const demote = { at: 5, fault: { membership: { demote: '2 followers' } } };
    const generated = generateScenario(SimulatedRandom.fromSeed(1));
    const keptFaults = (cluster: Settings, ...timeline: StepDocument[]) =>
      restrictToFaultModel({ ...generated, cluster: { ...cluster, replicas: 5 }, timeline }).timeline;
    // With lease reads, only the first kind is kept: clock jumps or pauses.
    expect(keptFaults({ 'clock-drift': '20%' }, jump, pause, jump)).toEqual([jump, jump]);
    expect(keptFaults({ 'clock-drift': '20%' }, pause, jump)).toEqual([pause]);
    expect(keptFaults({}, pause, jump)).toEqual([pause, jump]);
    // A jump this small may go undetected.
    const smallJump = step({ clock: { on: 'n1', offset: '-253ms' } });
    expect(keptFaults({ 'clock-drift': '20%' }, smallJump, jump)).toEqual([jump]);
    expect(keptFaults({}, smallJump)).toEqual([smallJump]);
    expect(keptFaults({}, link, hang)).toEqual([hang]);
    expect(keptFaults({}, link, pause)).toEqual([link, pause]);
    expect(keptFaults({}, wipe, demote)).toEqual([demote]);
    const late = (latency: string) => step({ network: { on: 'all', latency } });
    expect(keptFaults({}, wipe, late('10ms..1500ms'))).toEqual([late('10ms..1500ms')]);
    expect(keptFaults({}, wipe, late('50ms..500ms'))).toEqual([wipe, late('50ms..500ms')]);
  });

  it('get a higher client operation rate when they combine clock jumps with lease reads, so that replicas read their clocks and detect the jump', () => {
    const generated = generateScenario(SimulatedRandom.fromSeed(1));
    const asked = (cluster: Settings, offset: string) =>
      restrictToFaultModel({
        ...generated,
        workload: { 'operations-per-second': 5 },
        cluster: { ...cluster, replicas: 3 },
        timeline: [{ at: 5, for: 1_000, fault: { clock: { on: 'n1', offset } } }],
      }).workload['operations-per-second'];
    expect([asked({ 'clock-drift': '20%' }, '2s'), asked({}, '2s')]).toEqual([20, 5]);
    expect(asked({ 'clock-drift': '20%' }, '2ms')).toBe(5);
  });

  it('have so few spare servers, if clients run outside the cluster, that an original member always remains', () => {
    const generated = generateScenario(SimulatedRandom.fromSeed(1));
    const sparesOf = (replicas: number, workload: Settings) =>
      restrictToFaultModel({ ...generated, workload, cluster: { replicas, spares: 4 } }).cluster.spares;
    expect([2, 3, 4, 5].map((replicas) => sparesOf(replicas, { outside: 'all' }))).toEqual([1, 2, 1, 0]);
    expect(sparesOf(3, {})).toBe(4);
  });

  it('allow more time for recovery and membership changes for each injected disk or state machine failure', () => {
    const timeline = [
      { at: 5, fault: { every: '900ms', times: 4, disk: { on: 'minority', fail: 'write', times: 4 } } },
      { at: 5, fault: { disk: { on: 'n1', fail: 'read' } } },
      { at: 5, fault: { every: '900ms', times: 3, 'state-machine': { on: 'all', throw: 1 } } },
    ];
    const { expect: deadlines } = restrictToFaultModel({
      ...generateScenario(SimulatedRandom.fromSeed(1)),
      timeline,
    });
    expect(deadlines['recovery-within']).toBe('110s');
    const changed = [...timeline, { at: 5, fault: { membership: { add: 'n4' } } }];
    const slower = restrictToFaultModel({
      ...generateScenario(SimulatedRandom.fromSeed(1)),
      timeline: changed,
    });
    expect(slower.expect['membership-within']).toBe('140s');
  });

  it('depend only on the seed of the campaign, and not on the results of earlier runs', async () => {
    const requestsOf = async (seed: number, fails: boolean) => {
      const pool = fakePool(() => fails);
      await runCampaign({ pool, seed, runsMax: 40, shouldStop: () => false });
      return pool.asked;
    };
    const requests = await requestsOf(5, false);
    expect(new Set(requests.map(({ seed }) => seed)).size).toBe(40);
    expect(await requestsOf(5, true)).toEqual(requests);
    expect(await requestsOf(6, false)).not.toEqual(requests);
  });

  it.each([1, 2])(
    'have every feature, replicated writes and a fifth of recent features in any 100 runs of seed %i',
    (seed) => {
      const schedule = new RunSchedule(seed, undefined);
      const runs = Array.from({ length: 260 }, () => schedule.next());
      for (let from = 0; from + 100 <= runs.length; from += 1) {
        const window = runs.slice(from, from + 100);
        const had = new Set(window.flatMap(({ features }) => features));
        const withWrites = window.filter(
          ({ candidate }) => candidate.document.workload.definition?.replicate,
        );
        expect(focusable.filter((one) => !had.has(one))).toEqual([]);
        expect(withWrites.length).toBeGreaterThanOrEqual(15);
        const recent = window.filter(({ features }) =>
          RECENT_FEATURES.some(({ feature }) => features.includes(feature)),
        );
        expect(Math.abs(recent.length - 20)).toBeLessThanOrEqual(2);
        const services = window.map(({ request }) => request.scenario.workload.service);
        expect(services.filter((one) => one?.replicate === 'writes' && one.watches)).toHaveLength(6);
      }
    },
  );

  it('serve calls before their first fault if they replicate writes or begin with a rollout', () => {
    const schedule = new RunSchedule(1, undefined);
    const runs = Array.from({ length: 50 }, () => schedule.next().candidate.document);
    const starts = [1, 7, 13, 20, 26, 32, 38, 45].flatMap((at) => runs[at].timeline.map((step) => step.at));
    expect(Math.min(...starts)).toBe(600);
    const steps = runs.flatMap(({ timeline }) => timeline);
    const deploys = steps.filter(({ fault }) => fault.upgrade?.do === 'deploy');
    expect(Math.min(...deploys.map(({ at }) => at))).toBe(600);
    expect(Math.min(...steps.map(({ at }) => at))).toBeLessThan(600);
  });

  it('expect no healthy majority of members that count as stalled in every command', () => {
    const stallMsWith = (latency: string) => {
      const cluster = { replicas: 3, 'apply-latency': latency, options: { node: { applyStallMs: 150 } } };
      const expected = { 'majority-serves-within': '6s' };
      return withServiceableLimits({ cluster, network: {}, workload: {}, expect: expected }).cluster.options
        .node.applyStallMs;
    };
    expect([stallMsWith('180ms'), stallMsWith('100ms')]).toEqual([360, 150]);
  });

  it('have had a feature without a setting if they reached one of its situations', async () => {
    const unrun = async (situations: string[]) => {
      const pool = { ...fakePool(() => false), runAll: async () => [{ ...passingOutcome, situations }] };
      return (await runCampaign({ pool, seed: 1, runsMax: 1, shouldStop: () => false })).featuresWithoutRun;
    };
    expect(await unrun([])).toContain('bursts');
    expect(await unrun(['bursts: a client makes a burst of calls'])).not.toContain('bursts');
  });

  it('are summarized with the features that none of them had', async () => {
    const unrun = async (runsMax: number) =>
      (await runCampaign({ pool: fakePool(() => false), seed: 1, runsMax, shouldStop: () => false }))
        .featuresWithoutRun;
    expect(await unrun(2)).toContain('service');
    expect(await unrun(2)).not.toContain('writes');
    expect((await unrun(100)).size).toBe(0);
  });
});

describe('a violation found by the fuzzer', () => {
  it('is classified as the same kind regardless of the names and numbers in its message', () => {
    const other = { ...violation, message: 'n2 and n4 differ at entry 7,001' };
    expect(bucketOf(other)).toBe(bucketOf(violation));
    const bootstrapped = (id: string) => bucketOf({ ...other, message: `n2 bootstrapped cluster ${id}` });
    expect(bootstrapped('07cfaea910d79423')).toBe(bootstrapped('f50605f64168a228'));
    expect(bucketOf({ ...other, checker: 'monotone' })).not.toBe(bucketOf(violation));
    expect(bucketOf({ ...other, message: 'n2 lost entry 7' })).not.toBe(bucketOf(violation));
  });

  it('is shrunk to a minimal scenario, with a different seed if necessary', async () => {
    const document: ScenarioDocument = {
      name: 'found-by-chance',
      cluster: { replicas: 5, backend: 'level' },
      network: { loss: '3%' },
      disk: {},
      workload: { clients: 7, keys: 3 },
      duration: 12,
      timeline: [
        { at: 100, for: 500, fault: { pause: 'leader' } },
        { at: 1_000, for: 500, fault: { every: '900ms', times: 3, crash: 'leader' } },
        { at: 3_000, for: 500, fault: { partition: 'leader' } },
        { at: 9_000, for: 500, fault: { crash: 'one follower' } },
      ],
      expect: { 'recovery-within': '30s' },
    };
    // Without the pause, the scenario fails only with seed 3.
    const pool = fakePool(
      (text, seed) =>
        text.includes('"crash","on":{"kind":"leader"}') && (text.includes('"pause"') || seed === 3),
    );
    const smallest = await shrink(pool, { candidate: { document, seed: 99 }, violation }, () => true);
    expect(smallest.runs).toBe(pool.asked.length);
    expect(smallest.candidate).toEqual({
      seed: 3,
      document: {
        ...document,
        cluster: { replicas: 1 },
        network: {},
        workload: {},
        duration: 2,
        timeline: [{ at: 1_000, for: 500, fault: { crash: 'leader' } }],
      },
    });
    const text = counterexampleFile(smallest, {
      name: 'log-matching-3',
      schema: '../schema/scenario.schema.json',
      failureRate: { failed: 4, seeds: 20 },
    });
    expect(text).toContain('$schema=../schema/scenario.schema.json');
    expect(text).toContain('# n1 and n3 differ at entry 12');
    expect(text).toContain('--seed 3`; fails with 4 of seeds 1 to 20');
    const read = parseScenario({ text, file: 'log-matching-3.yaml' });
    expect(read).toMatchObject({ name: 'log-matching-3', timeline: [{ fault: { kind: 'crash' } }] });
  });

  it('is reported once per kind of violation, with the smallest scenario that showed it', async () => {
    const pool = fakePool((text) => text.includes('"kind":"crash"'));
    const { findings } = await runCampaign({ pool, seed: 1, shouldStop: ({ runs }) => runs >= 320 });
    const [only, ...others] = findings.values();
    expect(others).toEqual([]);
    expect(only?.times).toBeGreaterThan(10);
    expect(only?.candidate.document.timeline.length).toBe(1);
    expect(toYaml(only?.candidate.document as ScenarioDocument)).toContain('crash');
  });
});

it('a generated scenario fails over by timeout unless it has drawn failover, also from its saved file', () => {
  const document = {
    name: 'plain',
    cluster: { replicas: 3 },
    network: {},
    disk: {},
    workload: {},
    duration: 1,
    timeline: [],
    expect: {},
  };
  const drawn = { ...document, cluster: { replicas: 3, failover: {} } };
  const reported = (one) =>
    [readDocument(one), parseScenario(toYaml(one))].map(
      ({ cluster }) => cluster.failover.crashesReportedPerMille,
    );
  expect([reported(document), reported(drawn)]).toEqual([
    [0, 0],
    [1000, 1000],
  ]);
  expect(parseScenario(toYaml(document, 'processes')).cluster.failover).toBeUndefined();
});
