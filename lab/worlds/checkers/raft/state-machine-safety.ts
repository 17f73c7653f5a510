import type { NodeId } from '../../../../src/raft/identity.ts';
import type { Entry, Index, Term } from '../../../../src/raft/log/entry.ts';
import { type Checker, endsProcess, type WorldObservation } from '../checker.ts';
import { entryDigest } from '../entry-digest.ts';

interface AppliedEntry {
  readonly term: Term;
  readonly digest: number;
  readonly firstBy: NodeId;
  readonly atMs: number;
}

/**
 * Checks that all replicas apply the same entry at each index, even after restarts, and that each state
 * machine receives its entries in order, without gaps or repeats. A state machine lives until its process
 * dies, its node stops or a repair discards its state; reopening the storage does not reset it. Only restoring a snapshot may skip
 * entries, and it must never move the state machine backwards.
 *
 * Does not check: the state that results from the entries and snapshots (replica-equality does).
 */
export class StateMachineSafety implements Checker {
  readonly name = 'state-machine-safety';
  readonly property =
    'No two replicas apply different entries at one index, and each applies them in order (paper 5.4.3).';
  readonly watches = ['opened', 'applied', 'restored', 'state-discarded', 'stopped'] as const;
  readonly #applied: AppliedEntry[] = [];
  /**
   * The last log index that each replica's running state machine applied. A replica is absent from this map
   * until it opens its storage.
   */
  readonly #last = new Map<NodeId, Index>();

  /** The state on which later verdicts depend, for `npm run explore`. */
  get memory(): unknown {
    return [this.#applied.map(({ term, digest }) => [term, digest]), this.#last];
  }

  observe(world: WorldObservation): string | null {
    const { replica, atMs } = world;
    if (endsProcess(world)) this.#last.delete(replica);
    if (world.kind !== 'replica') return null;
    const { observation } = world;
    switch (observation.kind) {
      case 'opened':
        if (!this.#last.has(replica)) this.#last.set(replica, observation.appliedIndex);
        return null;
      case 'state-discarded':
      case 'stopped':
        this.#last.delete(replica);
        return null;
      case 'restored':
        return this.#restore(replica, observation.meta.index);
      case 'applied':
        return this.#apply(replica, observation.entry, atMs);
      default:
        return null;
    }
  }

  #restore(replica: NodeId, index: Index): string | null {
    const last = this.#last.get(replica) ?? 0;
    this.#last.set(replica, index);
    if (index >= last) return null;
    return `${replica} was restored from a snapshot at entry ${index}, although its state machine had already applied entry ${last}`;
  }

  #apply(replica: NodeId, entry: Entry, atMs: number): string | null {
    const { index, term } = entry;
    const last = this.#last.get(replica);
    // `last` is undefined once the node has stopped. An `apply` call that was in progress then may still
    // finish, and is exempt from the check that entries are applied in index order.
    if (last !== undefined) {
      this.#last.set(replica, index);
      if (index !== last + 1) {
        const how = index <= last ? 'again' : 'too early';
        return `${replica} applied entry ${index} ${how}: the last entry applied to its state machine was ${last}`;
      }
    }
    const digest = entryDigest(entry);
    const known = this.#applied[index];
    if (!known) {
      this.#applied[index] = { term, digest, firstBy: replica, atMs };
      return null;
    }
    if (known.term === term && known.digest === digest) return null;
    const difference =
      known.term === term ? `another entry of the same term ${term}` : `an entry of term ${known.term}`;
    return `${replica} applied entry ${index} of term ${term}, but ${known.firstBy} applied ${difference} at ${known.atMs} ms`;
  }
}
