import type { NodeId } from '../../../../src/raft/identity.ts';
import type { RaftOptions } from '../../../../src/raft/options.ts';
import { SimulatedRandom } from '../../../worlds/world/simulated/engine/random.ts';
import type { Scope } from '../scope.ts';

/** The cluster of one random run. It is named after its seed, so a trace needs nothing else to describe it. */
export interface RandomScope extends Scope {
  readonly seed: number;
  readonly mayQuiesce: boolean;
  readonly replicas: Readonly<Record<NodeId, Traits>>;
}

/** The settings that differ between the replicas of a cluster. */
export interface Traits {
  readonly options: Partial<RaftOptions>;
  /** The rate of the replica's clock, relative to the checkers' time. */
  readonly rate: number;
  /** Determines the replica's election timeout in each term. */
  readonly salt: number;
  /** Whether applying, restoring and reading from the disk take a step of their own. */
  readonly isSlow: boolean;
}

/** The rate of a slow clock. It is exactly as far from 1 as the declared drift allows. */
export const RATE_MIN = 0.75;

export function randomScope(seed: number): RandomScope {
  const random = SimulatedRandom.fromSeed(seed).stream('scope');
  const pick = <T>(...items: T[]): T => items[random.integer(0, items.length)] as T;
  const ids = ['n1', 'n2', 'n3', 'n4', 'n5'].slice(0, pick(2, 3, 3, 3, 3, 4, 4, 5, 5));
  const voters = ids.slice(0, pick(ids.length, ids.length, random.integer(1, ids.length + 1)));
  const learners = ids.slice(voters.length, random.integer(voters.length, ids.length + 1));
  const hasLeases = random.chance(400);
  const messageBytesMax = pick(1, 80, 300, 2000);
  // The limits are small, so that windows fill, caches evict, and snapshots have several chunks.
  const options: Partial<RaftOptions> = {
    electionTimeoutMinMs: 300,
    electionTimeoutMaxMs: pick(400, 600),
    clockGapMs: 250,
    preVote: random.chance(600),
    checkQuorum: hasLeases || random.chance(500),
    messageBytesMax,
    inflightMessagesMax: pick(1, 3, 8),
    inflightBytesMax: 3 * messageBytesMax,
    diskBacklogBytesMax: pick(4 * messageBytesMax, 1e6, 1e6),
    uncommittedBytesMax: pick(1000, 1e6, 1e6),
    applyEntriesMax: pick(2, 100),
    cacheBytesMax: pick(0, 600, 1e6),
    snapshotChunkBytes: pick(1000, 4000),
    snapshotChunksInflightMax: pick(1, 3),
    snapshotPinnedEntriesMax: pick(0, 2, 1000),
    snapshotBytesPerSecondMax: pick(0, 0, 50_000),
    catchUpTimeoutMs: 1500,
  };
  const traitsOf = (): Traits => ({
    options: {
      clockDriftMaxRatio: hasLeases && random.chance(850) ? 1 - RATE_MIN : null,
      fastFailover: random.chance(700),
      electionPriority: pick(100, 100, 100, 50),
    },
    rate: pick(1, RATE_MIN),
    salt: random.integer(1, 1_000_000),
    isSlow: random.chance(250),
  });
  return {
    name: `random-${seed}`,
    description: '',
    seed,
    voters,
    learners,
    spares: ids.slice(voters.length + learners.length),
    options,
    slowDisks: ids.filter(() => random.chance(550)),
    replicas: Object.fromEntries(ids.map((id) => [id, traitsOf()])),
    mayQuiesce: random.chance(300),
    preparation: [],
    budgets: {},
    milestones: {},
    mutants: [],
  };
}
