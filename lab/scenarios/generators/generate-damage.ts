import type { RotPlaces, RotTarget } from '../../model/scenario/scenario.ts';
import type { SimulatedRandom } from '../../worlds/world/simulated/engine/random.ts';
import type { ScenarioDocument, Settings, StepDocument } from './document.ts';
import { pick } from './families.ts';

/** The share of scenarios with three or more replicas, in thousandths, that are built around disk damage. */
const DAMAGED_PER_MILLE = 170;

/** Only an unreadable segment counts as damage. Another unreadable file fails the start (docs/reference/damage.md). */
const anyExtent: readonly RotPlaces[] = [1, 1, 3, 'all', 'missing-file'];
const blocks = ['blocks', [1, 1, 1, 2, 3, 'missing-file', 'unreadable-file']] as const;

/** The kinds of damage, each with its extents. Blocks are listed several times, because they have the most cases. */
const damages: readonly (readonly [RotTarget, readonly RotPlaces[]])[] = [
  blocks,
  blocks,
  blocks,
  blocks,
  blocks,
  ['snapshots', anyExtent],
  ['snapshots', anyExtent],
  ['indexes', anyExtent],
  ['hard-state-copy', [1, 3, 'all', 'missing-file']],
  ['hard-state', ['all']],
  ['floor', [1, 'missing-file']],
  ['identity', [1]],
];

/**
 * Builds a share of the scenarios around bit rot that the replicas get to see. Rot at a random moment mostly
 * hits data that is never read again, so these scenarios add restarts, scrubs and lagging followers, keep
 * more of the log, and spread it over small segments that have index files.
 */
export function withDamage(random: SimulatedRandom, document: ScenarioDocument): ScenarioDocument {
  const { cluster, duration, timeline } = document;
  if (cluster.replicas < 3 || !random.chance(DAMAGED_PER_MILLE)) return document;
  const first = random.integer(0, cluster.replicas);
  const victims = [first, first + 1].map((at) => `n${(at % cluster.replicas) + 1}`);
  const steps = Array.from({ length: pick(random, [1, 1, 2, 3]) }, () =>
    generateDamage(random, pick(random, cluster.replicas >= 5 ? victims : victims.slice(0, 1)), duration),
  );
  const settings: Settings = {
    ...(random.chance(800) ? { segment: pick(random, ['1KiB', '4KiB']) } : {}),
    ...(random.chance(500) ? { scrub: pick(random, ['500ms', '2s']) } : {}),
    ...generateSnapshots(random, cluster, steps.flat()),
  };
  // Often keep few of the other faults, because a cluster that serves no requests has little data to damage.
  const others = timeline.slice(0, pick(random, [0, 2, 4, Infinity]));
  return { ...document, cluster: { ...cluster, ...settings }, timeline: [...steps.flat(), ...others] };
}

/** Snapshots and floors must exist to be damaged, whereas compaction would soon delete a damaged block. */
function generateSnapshots(
  random: SimulatedRandom,
  cluster: Settings,
  steps: readonly StepDocument[],
): Settings {
  const needsSnapshots = steps.some(({ fault }) => ['snapshots', 'floor'].includes(Object(fault.disk).rot));
  const policy = needsSnapshots
    ? { entries: random.integer(3, 12), 'keep-entries': pick(random, [0, 0, 5]) }
    : pick(random, [{}, { 'keep-entries': 100 }, { entries: 10_000 }, { entries: 10_000 }]);
  return { snapshots: { ...Object(cluster.snapshots), ...policy } };
}

/** Generates bit rot on one replica, and usually a fault that makes the replica read the damaged data. */
export function generateDamage(random: SimulatedRandom, on: string, duration: number): StepDocument[] {
  const at = random.integer(500, duration * 1_000 - 2_000);
  const [rot, extents] = pick(random, damages);
  const damage = { at, fault: { disk: { on, rot, places: pick(random, extents) } } };
  const soon = at + random.integer(1, 700);
  const restart = {
    at: soon,
    for: random.integer(1, 500),
    fault: { crash: { on: pick(random, [on, on, 'all']), power: random.chance(300) } },
  };
  const sequels: readonly StepDocument[][] = [
    [],
    [restart],
    [restart],
    // Crash again during the repair or the quarantine.
    [
      restart,
      { at: soon + restart.for + random.integer(1, 120), for: 50, fault: { crash: { on, power: true } } },
    ],
    // As the leader, the replica reads old entries and its snapshot for a follower that has fallen behind.
    [
      { at: 0, for: at + 500, fault: { partition: 'one follower' } },
      { at, fault: { 'transfer-leadership': on } },
    ],
  ];
  return [damage, ...pick(random, sequels)];
}
