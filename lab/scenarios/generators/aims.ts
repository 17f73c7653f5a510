import type { SimulatedRandom } from '../../worlds/world/simulated/engine/random.ts';
import type { ScenarioDocument, Settings, StepDocument } from './document.ts';
import { pick } from './families.ts';

/**
 * Aims a scenario at situations that random faults rarely cause. The scenario has at least three replicas and short
 * election timeouts, and n1 is usually its first leader.
 */
export type Aim = (random: SimulatedRandom, document: ScenarioDocument) => Aimed;

/** Settings that replace those of the scenario, and steps that precede its own. */
interface Aimed extends Partial<Pick<ScenarioDocument, 'network' | 'workload' | 'duration'>> {
  readonly cluster?: Readonly<Record<string, Settings>>;
  readonly steps: readonly (readonly [at: number, forMs: number | null, fault: Settings])[];
}

/** Applies an aim. Most of the scenario's own faults are dropped, because they would get in its way. */
export function withAim(random: SimulatedRandom, document: ScenarioDocument, aim: Aim): ScenarioDocument {
  const { cluster = {}, network, workload, duration = 0, steps } = aim(random, document);
  const aimed = steps.map(
    ([at, forMs, fault]): StepDocument => ({ at, ...(forMs !== null && { for: forMs }), fault }),
  );
  const sections = Object.entries(cluster).map(([key, section]) => [
    key,
    { ...Object(document.cluster[key]), ...section },
  ]);
  return {
    ...document,
    cluster: { ...document.cluster, ...Object.fromEntries(sections) },
    network: { ...document.network, ...network },
    workload: { ...document.workload, ...workload },
    duration: Math.max(duration, document.duration),
    timeline: [...aimed, ...document.timeline.slice(0, pick(random, [0, 0, 0, 1, 3]))],
  };
}

const oneOf =
  (...aims: Aim[]): Aim =>
  (random, document) =>
    pick(random, aims)(random, document);

/** The only effect of this step is the burst of writes that it is given. */
const burstOf = (burst: number): Settings => ({ burst, disk: { on: 'leader', latency: '0ms..1ms' } });

/** Slow snapshots go to a deposed leader and to a follower whose leader crashes. Late duplicates follow compactions. */
const atSnapshots: Aim = (random) => ({
  cluster: { snapshots: { entries: 5, 'keep-entries': 0, chunk: '256B', 'bytes-per-second': 1_000 } },
  workload: { clients: 4, 'operations-per-second': 30, keys: 40, timeout: '1s', 'reads-at': 'each' },
  steps: [
    [300, 1_000, { partition: 'leader' }],
    [310, 1, burstOf(80)],
    [900, 1, burstOf(15)],
    [2_000, 300, { partition: 'one follower' }],
    [2_050, 1, burstOf(20)],
    [2_300 + random.integer(40, 150), 200, { burst: 10, crash: 'leader' }],
    [3_100, 900, { burst: 20, network: { on: 'all', latency: '1ms..150ms', duplicate: '100%' } }],
    [3_300, 1, burstOf(10)],
    [3_500, 1, burstOf(10)],
  ],
});

/** A deposed leader that applies nothing is elected again, and reuses the indexes of its pending proposals. */
const atReusedIndexes: Aim = (random) => ({
  cluster: { snapshots: { entries: 1_000 } },
  workload: { timeout: '2s' },
  steps: [
    [400, random.integer(1_300, 2_000), { 'state-machine': { on: 'n1', hang: true } }],
    [500, 600, { partition: 'n1' }],
    [510, 1, burstOf(60)],
    [1_300, null, { 'transfer-leadership': 'n1' }],
    [1_600, 1, burstOf(5)],
  ],
});

export const atRaft = oneOf(atSnapshots, atSnapshots, atReusedIndexes);

/** The leader fails just before a membership change, or in one of its phases. */
const atInterruptedChanges: Aim = (random) => ({
  network: { latency: '20ms..40ms' },
  duration: 5,
  steps: [
    [600, 700, { partition: 'leader' }],
    [605, null, { membership: { update: 'n2' } }],
    [2_200, null, { membership: { any: 3 } }],
    [2_200 + random.integer(0, 400), 500, { partition: 'leader' }],
    [4_000, null, { membership: { demote: 'one follower' } }],
    [4_000 + random.integer(15, 50), 300, { crash: 'leader' }],
  ],
});

/** One of the two new voters stops responding, so the leader returns from the joint configuration to the old one. */
const atRevertedChange: Aim = (random) => ({
  steps: [
    [600, random.integer(400, 1_000), { partition: 'n3' }],
    [605, null, { membership: { demote: 'n2' } }],
  ],
});

export const atMembership = oneOf(atInterruptedChanges, atInterruptedChanges, atRevertedChange);

/** A replica loses blocks that its peers still have, and then blocks that they compact while it is down. */
export const atDamage: Aim = (random) => ({
  cluster: { snapshots: { entries: 70, 'keep-entries': 0 } },
  network: { latency: '5ms..20ms' },
  workload: { 'operations-per-second': 20 },
  steps: [
    [900, null, { disk: { on: 'n2', rot: 'blocks', places: 2 } }],
    [901, random.integer(50, 300), { crash: 'n2' }],
    [2_000, null, { disk: { on: 'n2', rot: 'blocks', places: 2 } }],
    [2_001, 900, { crash: 'n2' }],
    [2_100, 1, burstOf(70)],
  ],
});

/** Clients change their replica often, and some of their sessions are evicted meanwhile. */
export const atClients: Aim = (random) => ({
  cluster: { sessions: { max: 2 } },
  workload: { clients: 5, 'operations-per-second': 40, outside: 'all', timeout: '1s' },
  steps: [500, 1_600, 2_700].flatMap((at) => [
    [at - 300, 700, { 'state-machine': { on: 'one follower', hang: true } }],
    [at + random.integer(0, 200), 400, { [pick(random, ['crash', 'partition'])]: 'leader' }],
  ]),
});

/** The leader still runs queries but cannot send their answers, or it crashes. */
export const atLongQueries: Aim = (random) => ({
  network: { latency: '20ms..50ms' },
  workload: { clients: 6, 'operations-per-second': 40, outside: 'all', timeout: '2s' },
  duration: 5,
  steps: [500, 2_000, 3_500].map((at) => [
    at,
    1_000,
    random.chance(800) ? { partition: { on: 'leader', direction: 'outgoing' } } : { crash: 'leader' },
  ]),
});

/** Local reads are the only calls, and no fault keeps the idle groups awake. */
export const atQuiescentReads: Aim = () => ({
  workload: { calls: { 'per-second': 3, kinds: ['local-read'] } },
  duration: 9,
  steps: [[8_000, 500, { pause: '1 random' }]],
});

/** The leader crashes just after a follower has restarted. */
export const atFailover: Aim = (random) => ({
  steps: [500, 1_600, 2_700].flatMap((at) => [
    [at, 20, { crash: 'one follower' }],
    [at + random.integer(60, 200), 400, { crash: 'leader' }],
  ]),
});

/** The leader is cut off while it tries a migration. */
export const atTrials: Aim = (random) => ({
  cluster: { hooks: { migration: { fails: '80%', takes: '150ms..300ms' } } },
  duration: 6,
  steps: [
    [300, null, { upgrade: { on: 'all', do: 'deploy', version: 3 } }],
    ...[2_200, 3_400, 4_600].flatMap((at): Aimed['steps'] => [
      [at, null, { upgrade: { on: 'leader', do: 'activate', version: 3 } }],
      [at + random.integer(5, 400), 700, { partition: 'leader' }],
    ]),
  ],
});

/** One entry can grant only one lock, and a client's reads and commands wait for a new leader. */
const atLockQueues: Aim = (random, { workload }) => ({
  workload: {
    coordination: { ...Object(workload.coordination), clients: 1, members: 1, 'entry-work-max': 1 },
  },
  duration: 6,
  steps: [[random.integer(1_000, 4_000), 400, { crash: pick(random, ['leader', 'all']) }]],
});

/** The disks keep room for the log, but not for the snapshots of the keys that become due. */
const atSnapshotsWithoutRoom: Aim = (random) => ({
  cluster: { snapshots: { entries: random.integer(5, 20) } },
  duration: 6,
  steps: [
    [
      random.integer(500, 1_500),
      3_000,
      {
        disk: {
          on: pick(random, ['all', 'all', 'leader', 'one follower']),
          full: `${random.integer(80, 140)}KiB`,
        },
      },
    ],
  ],
});

export const atCoordination = oneOf(atLockQueues, atLockQueues, atSnapshotsWithoutRoom);

/** Requests pile up on a leader that is cut off. */
export const atRequestLimits: Aim = (random) => ({
  cluster: { limits: { 'pending-requests': 2 } },
  workload: { clients: 6, 'operations-per-second': 40 },
  steps: [[random.integer(600, 3_000), 600, { partition: 'leader' }]],
});

/** A leader that is cut off gets a burst of writes, and no snapshot replaces its log afterwards. */
export const atLongConflicts: Aim = (random) => ({
  cluster: { snapshots: { entries: 1_000 } },
  steps: [
    [600, 1_000, { partition: 'leader' }],
    [610, 1, burstOf(random.integer(150, 400))],
  ],
});

/** A corrupted replica is isolated while clients read from it. The checks of `calls` cannot follow a corrupted state. */
export const atIsolation: Aim = (_, { workload }) => ({
  cluster: { hooks: { digest: true, isolate: true } },
  workload: { 'reads-at': 'each' },
  steps: [
    [600, null, { consistency: { on: 'n3', do: 'calls' in workload ? 'check' : 'corrupt' } }],
    [900, null, { consistency: { on: 'leader', do: 'check' } }],
  ],
});
