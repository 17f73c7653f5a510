import type { SimulatedRandom } from '../../../worlds/world/simulated/engine/random.ts';
import type { ScenarioDocument, Settings, StepDocument } from '../../generators/document.ts';
import { pick } from '../../generators/families.ts';
import { restrictToFaultModel } from '../../generators/fault-model.ts';

const DURATION_MS = 3000;
/** The first leader. It reads its log and snapshots for the others, so it is the one that notices its damage. */
const VICTIM = 'n1';

/** Returns steps that begin at `at`, and end within a second. */
type Episode = (random: SimulatedRandom, at: number) => StepDocument[];

/**
 * Generates a short scenario in which the storage is always busy. It has no cache, compacts after a few entries and
 * scrubs without pause, so that reads, writes, deletions and copies overlap with each other and with the faults.
 */
export function generateBusyStorage(random: SimulatedRandom): ScenarioDocument {
  const groups = pick(random, [1, 3]);
  const episodes = [...commonEpisodes, ...(groups > 1 ? groupEpisodes : [])];
  const timeline = [700, 1300, 1900].flatMap((at) =>
    pick(random, episodes)(random, at + random.integer(0, 100)),
  );
  return restrictToFaultModel({
    name: 'busy-storage',
    cluster: {
      replicas: 3,
      'election-timeout': '150ms..300ms',
      heartbeat: '50ms',
      sizes: 'tiny',
      ...(groups > 1 && { groups, shards: pick(random, [1, 1, 2]) }),
      backend: pick(random, ['files', 'files', 'level']),
      codec: pick(random, ['none', 'gzip', 'zstd']),
      segment: pick(random, ['512B', '1KiB', '4KiB']),
      scrub: pick(random, ['50ms', '300ms', '0s']),
      snapshots: { entries: pick(random, [3, 5, 20]), 'keep-entries': pick(random, [0, 5]), chunk: '256B' },
      limits: { cache: '0B' },
      reserve: pick(random, ['0B', '64KiB']),
    },
    network: {},
    disk: { latency: pick(random, ['0ms..1ms', '0ms..4ms']) },
    workload: { clients: 2, 'operations-per-second': 20, keys: 20, mix: { write: 1 }, timeout: '300ms' },
    duration: DURATION_MS / 1000,
    timeline: [...stragglers(random), ...timeline],
    expect: {},
  });
}

/** Makes the disks slow for instants. An operation that starts in one is overtaken by many later operations. */
function stragglers(random: SimulatedRandom): StepDocument[] {
  const disk = { on: 'all', latency: '20ms..120ms' };
  return random.chance(700) ? [{ at: 600, for: 2, fault: { every: '70ms', times: 30, disk } }] : [];
}

const restart = (random: SimulatedRandom, at: number, on = VICTIM): StepDocument => ({
  at,
  for: random.integer(1, 150),
  fault: random.chance(300) ? { close: on } : { crash: { on, power: random.chance(500) } },
});

const failure = (random: SimulatedRandom, at: number, on: string): StepDocument => ({
  at,
  fault: { disk: { on, fail: pick(random, ['read', 'write', 'sync']), times: pick(random, [1, 1, 2]) } },
});

/**
 * Most bytes of a small snapshot file are padding, so only many places of rot hit its content. The watermark is lost
 * only together with all blocks, because it can be the only evidence that some are (docs/internals/decisions/0005).
 */
const damages: readonly (readonly Settings[])[] = [
  [{ rot: 'blocks', places: 1 }],
  [{ rot: 'blocks', places: 3 }],
  [{ rot: 'blocks', places: 'all' }],
  [{ rot: 'blocks', places: 'unreadable-file' }],
  [{ rot: 'blocks', places: 'missing-file' }],
  [{ rot: 'snapshots', places: 300 }],
  [{ rot: 'snapshots', places: 'all' }],
  [{ rot: 'snapshots', places: 'missing-file' }],
  [
    { rot: 'snapshots', places: 'all' },
    { rot: 'blocks', places: 2 },
  ],
  [
    { rot: 'indexes', places: 3 },
    { rot: 'blocks', places: 2 },
  ],
  [{ rot: 'floor', places: 1 }],
  [{ rot: 'hard-state', places: 'all' }],
];

const damage = (random: SimulatedRandom, at: number): StepDocument[] =>
  pick(random, damages).map((rot) => ({ at, fault: { disk: { on: VICTIM, ...rot } } }));

const damageBeforeRestart: Episode = (random, at) => [...damage(random, at), restart(random, at + 1)];

const commonEpisodes: readonly Episode[] = [
  damageBeforeRestart,
  damageBeforeRestart,
  (random, at) => [
    { at, for: 100, fault: { crash: { on: VICTIM, power: random.chance(500) } } },
    {
      at: at + 1,
      fault: { disk: { on: VICTIM, rot: 'mark', places: pick(random, ['all', 'missing-file']) } },
    },
    { at: at + 1, fault: { disk: { on: VICTIM, rot: 'blocks', places: 'all' } } },
  ],
  // The recovery is interrupted too.
  (random, at) => [
    ...damageBeforeRestart(random, at),
    random.chance(500) ? restart(random, at + random.integer(152, 250)) : failure(random, at + 100, VICTIM),
  ],
  // The leader reads its log or its snapshot for a follower, while it compacts or just after damage.
  (random, at) => [
    { at, for: 300, fault: { partition: 'one follower' } },
    ...(random.chance(500) ? damage(random, at + 300) : []),
  ],
  // A compaction overtakes the leader's read for a follower.
  (_, at) => [
    { at, for: 120, fault: { partition: 'one follower' } },
    { at: at + 120, for: 50, fault: { disk: { on: 'leader', latency: '150ms..250ms' } } },
    { at: at + 171, for: 1, fault: { disk: { on: 'leader', latency: '0ms..1ms' }, burst: 10 } },
  ],
  // A deposed leader truncates entries that it is still reading or copying.
  (_, at) => [{ at, for: 500, fault: { partition: 'leader', burst: 5 } }],
  (random, at) => [failure(random, at, pick(random, ['all', '1 random']))],
  // Only some failures hit a background job, so there are several.
  (random, at) => [0, 130, 260, 390].map((later) => failure(random, at + later, 'one follower')),
  (random, at) => [
    {
      at,
      for: 400,
      fault: { disk: { on: '1 random', full: pick<unknown>(random, [true, '1KiB', '66KiB']) } },
    },
  ],
  (random, at) => [restart(random, at, 'all')],
];

const recreation = (random: SimulatedRandom, at: number): StepDocument => ({
  at,
  for: random.integer(50, 300),
  fault: { group: { name: pick(random, ['g2', 'g3']), do: 'recreate' } },
});

/** A log is deleted while the other groups write, and the deletion may be interrupted. */
const groupEpisodes: readonly Episode[] = [
  (random, at) => [recreation(random, at)],
  (random, at) => [recreation(random, at), failure(random, at + random.integer(1, 40), 'all')],
  (random, at) => [recreation(random, at), restart(random, at + random.integer(1, 40), 'all')],
  (random, at) => [
    { at, for: random.integer(1, 300), fault: { group: { name: 'g3', do: 'close', on: 'all' } } },
  ],
];
