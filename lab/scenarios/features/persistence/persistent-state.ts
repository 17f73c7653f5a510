import type { Observation } from '../../../../src/node/base/observation.ts';
import type { NodeId } from '../../../../src/raft/identity.ts';
import type { Index } from '../../../../src/raft/log/entry.ts';
import { type Checker, endsProcess, type WorldObservation } from '../../../worlds/checkers/checker.ts';
import type { StateDigest } from '../../../worlds/checkers/raft/replica-equality.ts';

/** The lab's record of the database of a replica. */
export interface StoredIndexes {
  /** The index of the state that the database holds. */
  readonly index: Index;
  /** The index of the latest state that no power loss can destroy. */
  readonly durableIndex: Index;
}

export interface PersistentStateOptions {
  readonly digestOf: (replica: NodeId) => StateDigest | null;
  readonly storedOf: (replica: NodeId) => StoredIndexes;
}

/** One life of a replica's state machine. */
interface Life {
  /** Whether the replica itself took its latest snapshot during this life. */
  hasOwnSnapshot: boolean;
  /** The index of the latest snapshot from a leader. An earlier snapshot of its own can be stored after it. */
  receivedIndex?: Index;
}

/**
 * Checks how replicas use a persistent state machine:
 *
 * - A restarted replica continues at the position that is stored with its data, and its data is then the state that
 *   the cluster had at that index. Otherwise a command would be applied twice or skipped.
 * - The log is compacted for a replica's own snapshot only as far as the database is synced.
 *
 * Does not check: Kontiki's own records (exactly-once and version-switch do), or the state after later entries and
 * restores (replica-equality does).
 */
export class PersistentState implements Checker {
  readonly name = 'persistent-state';
  readonly property =
    'A restart continues exactly where the stored state ends, and the log outlives every unsynced commit (docs/reference/persistence.md).';
  readonly watches = ['opened', 'applied', 'snapshot-stored', 'write', 'stopped'] as const;
  hasExamined = false;
  readonly #options: PersistentStateOptions;
  readonly #lives = new Map<NodeId, Life>();
  /** The state after each entry, as the first replica that applied it had it. */
  readonly #states = new Map<Index, StateDigest>();

  constructor(options: PersistentStateOptions) {
    this.#options = options;
  }

  observe(world: WorldObservation): string | null {
    if (endsProcess(world)) this.#lives.delete(world.replica);
    return world.kind === 'replica' ? this.#check(world.replica, world.observation) : null;
  }

  #check(replica: NodeId, observation: Observation): string | null {
    const life = this.#lives.get(replica);
    if (life === undefined) {
      if (observation.kind !== 'opened') return null;
      this.#lives.set(replica, { hasOwnSnapshot: false });
      return this.#checkResumed(replica, observation.appliedIndex);
    }
    if (observation.kind === 'stopped') this.#lives.delete(replica);
    else if (observation.kind === 'applied') this.#record(replica, observation.entry.index);
    else if (observation.kind === 'opened') life.hasOwnSnapshot = false;
    else if (observation.kind === 'snapshot-stored') {
      life.hasOwnSnapshot = observation.origin === 'taken';
      if (!life.hasOwnSnapshot) life.receivedIndex = observation.meta.index;
    } else if (observation.kind === 'write' && life.hasOwnSnapshot) {
      const { floor } = observation.write;
      if (floor !== undefined && floor.index !== life.receivedIndex)
        return this.#checkCompaction(replica, floor.index);
    }
    return null;
  }

  #record(replica: NodeId, index: Index): void {
    const state = this.#states.has(index) ? null : this.#options.digestOf(replica);
    if (state === null) return;
    const { appliedIndex, digest, content } = state;
    this.#states.set(index, { appliedIndex, digest, content });
  }

  #checkResumed(replica: NodeId, index: Index): string | null {
    if (index === 0) return null;
    this.hasExamined = true;
    const resumed = `${replica} continued after entry ${index}`;
    const stored = this.#options.storedOf(replica).index;
    if (stored !== index) return `${resumed}, but its database has the position ${stored}`;
    const [known, found] = [this.#states.get(index), this.#options.digestOf(replica)];
    // A replica can crash after its commit, and before it reports the entry as applied.
    if (known === undefined || found === null) return null;
    if (found.appliedIndex < known.appliedIndex)
      return `${resumed}, but its data lacks the command of entry ${known.appliedIndex}, which is skipped`;
    if (found.appliedIndex > known.appliedIndex)
      return `${resumed}, but its data has the command of entry ${found.appliedIndex}, which is applied twice`;
    const isEqual = found.digest === known.digest && found.content === known.content;
    return isEqual ? null : `${resumed}, but its data is not the state that the cluster had there`;
  }

  #checkCompaction(replica: NodeId, floorIndex: Index): string | null {
    this.hasExamined = true;
    const { durableIndex } = this.#options.storedOf(replica);
    if (floorIndex <= durableIndex) return null;
    return `${replica} compacted its log up to entry ${floorIndex}, but its database is synced only up to entry ${durableIndex}`;
  }
}
