import type { SimulatedRandom } from '../../worlds/world/simulated/engine/random.ts';
import type { Settings } from './document.ts';

/**
 * A generator of random settings for one variant of a fault, such as a one-way partition. `longestMs` is the
 * fault's maximum duration, or null if the fault is instantaneous.
 */
export interface Family {
  /** The fault's key in a scenario file. */
  readonly name: string;
  readonly longestMs: number | null;
  readonly replicasMin: number;
  readonly generate: (random: SimulatedRandom, replicas: number) => string | Settings;
}

const family = (
  name: string,
  longestMs: number | null,
  replicasMin: number,
  generate: Family['generate'],
): Family => ({ name, longestMs, replicasMin, generate });

const one = (random: SimulatedRandom): string => pick(random, ['leader', 'one follower']);

export const families: readonly Family[] = [
  family('crash', 3_000, 1, sampleTarget),
  family('crash', 2_000, 1, (random, replicas) => ({ on: sampleTarget(random, replicas), power: true })),
  family('crash', 2_000, 3, (random) => ({ on: one(random), moves: true })),
  family('close', 2_000, 1, sampleTarget),
  family('pause', 3_000, 1, sampleTarget),
  family('pause', 1_300, 2, () => 'leader'),
  family('suspend', 3_000, 1, sampleTarget),
  family('suspend', 2_000, 3, () => 'leader'),
  family('partition', 4_000, 2, one),
  family('partition', 4_000, 3, (random) => pick(random, ['minority', '2 random'])),
  family('partition', 4_000, 2, (random) => ({ on: one(random), flap: '100ms..900ms' })),
  family('partition', 4_000, 3, (random) => ({
    on: one(random),
    direction: pick(random, ['outgoing', 'incoming']),
  })),
  // Drop all messages to one follower, so that it keeps campaigning for as long as the fault lasts.
  family('partition', 5_000, 3, () => ({ on: 'one follower', direction: 'incoming' })),
  // Cut a single link. Both ends can still reach all other replicas.
  family('partition', 4_000, 3, (random) => ({
    on: 'leader',
    from: 'one follower',
    direction: pick(random, ['both', 'outgoing', 'incoming']),
  })),
  family('partition', 4_000, 3, () => 'bridge'),
  family('partition', 4_000, 4, () => 'ring'),
  family('network', 4_000, 2, (random, replicas) => ({
    on: sampleTarget(random, replicas),
    loss: `${random.integer(5, 40)}%`,
    duplicate: `${random.integer(0, 60)}%`,
    latency: pick(random, ['1ms..50ms', '20ms..100ms']),
  })),
  // A network fault with latency so high that the response to one Raft request can arrive after the next
  // request was sent.
  family('network', 4_000, 3, (random, replicas) => ({
    on: pick(random, ['all', 'all', sampleTarget(random, replicas)]),
    latency: pick(random, ['80ms..120ms', '50ms..500ms', '10ms..1500ms']),
  })),
  family('network', 4_000, 2, (random, replicas) => ({
    on: sampleTarget(random, replicas),
    bandwidth: pick(random, ['5KiB', '20KiB', '100KiB']),
  })),
  family('disk', null, 1, (random, replicas) => ({
    on: sampleTarget(random, replicas),
    fail: pick(random, ['read', 'write', 'sync']),
    times: pick(random, [1, 1, 2, 4]),
  })),
  // A disk fault that fails a single sync. If the replica retries the sync, the retry reports success.
  family('disk', null, 1, (random, replicas) => ({ on: sampleTarget(random, replicas), fail: 'sync' })),
  family('disk', 4_000, 1, (random, replicas) => ({
    on: sampleTarget(random, replicas),
    latency: pick(random, ['10ms..50ms', '50ms..200ms']),
  })),
  family('disk', 3_000, 1, (random, replicas) => ({ on: sampleTarget(random, replicas), hang: true })),
  family('disk', 3_000, 3, () => ({ on: 'leader', hang: true })),
  family('disk', 3_000, 1, (random, replicas) => ({
    on: sampleTarget(random, replicas),
    full: pick<unknown>(random, [true, '4KiB', '48KiB']),
  })),
  family('disk', null, 3, (random) => ({
    on: one(random),
    rot: pick(random, ['blocks', 'hard-state', 'identity', 'mark', 'floor', 'snapshots']),
    places: pick<unknown>(random, [1, 3, 'all']),
  })),
  // Make the state machine throw only once per fault. Each throw ends the process, which takes a second to
  // restart, and a scenario may have a dozen of these faults.
  family('state-machine', null, 1, (random, replicas) => ({ on: sampleTarget(random, replicas), throw: 1 })),
  family('state-machine', 3_000, 1, (random, replicas) => ({
    on: sampleTarget(random, replicas),
    ...pick<Settings>(random, [{ hang: true }, { latency: '1ms..30ms' }]),
  })),
  family('clock', 4_000, 1, (random, replicas) => ({
    on: sampleTarget(random, replicas),
    ...(random.chance(500)
      ? { offset: `${random.integer(-4_000, 4_000)}ms` }
      : { rate: pick(random, [0.3, 0.5, 0.9, 1.1, 2]) }),
  })),
  family('transfer-leadership', null, 2, () => 'one follower'),
  // Random membership changes, chosen among those that are valid when the step runs.
  family('membership', null, 1, (random) => ({ any: random.integer(1, 6) })),
  // Remove or demote two of five voters, so that a quorum of the new configuration is not a quorum of the old
  // one.
  family('membership', null, 5, (random) => ({ [pick(random, ['remove', 'demote'])]: '2 followers' })),
  family('wipe', 1_000, 3, one),
  family('wipe', 1_000, 3, (random) => ({ on: one(random), joins: true })),
];

/**
 * The names of the faults that can make a deposed leader keep acting as leader after a new one has been
 * elected.
 */
export const timingFaults: readonly string[] = [
  'suspend',
  'pause',
  'clock',
  'partition',
  'transfer-leadership',
];

/**
 * Sets of related faults. The fuzzer picks one set per scenario, because faults chosen independently would
 * rarely coincide in one short run. Timing and membership faults are listed twice to make them more likely,
 * since their bugs need several conditions at once: leases, clock faults and latency, or a fault between the
 * steps of a membership change.
 */
export const themes: readonly (readonly string[])[] = [
  timingFaults,
  timingFaults,
  ['membership', 'partition', 'crash', 'wipe'],
  ['membership', 'network', 'disk', 'pause'],
  ['crash', 'close', 'partition', 'network'],
  ['disk', 'state-machine', 'crash', 'pause'],
  ['disk', 'crash'],
];

function sampleTarget(random: SimulatedRandom, replicas: number): string {
  if (replicas === 1) return pick(random, ['leader', 'all']);
  return pick(random, ['leader', 'leader', 'one follower', 'one follower', 'minority', 'all']);
}

export function pick<T>(random: SimulatedRandom, items: readonly T[]): T {
  const one = items[random.integer(0, items.length)];
  if (one === undefined) throw new Error('cannot pick from an empty list');
  return one;
}
