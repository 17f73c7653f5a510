import type { NodeId } from '../../../../src/raft/identity.ts';
import type { Term } from '../../../../src/raft/log/entry.ts';
import { holdsLease } from '../../../../src/raft/reads/lease.ts';
import type { Checker, WorldObservation } from '../checker.ts';

/**
 * Checks that read leases do not overlap with a newer leader. A lease that lasts too long causes a stale
 * read only if a client reads at exactly that moment, so this checker inspects the lease directly: at each
 * step of a leader that considers its lease valid, no later term may have a leader.
 *
 * Does not check: the clock drift bound that leases rely on. Omit this checker from runs in which clocks
 * drift by more than that bound.
 */
export class LeaseExclusive implements Checker {
  readonly name = 'lease-exclusive';
  readonly property =
    'No other leader is elected while a leader holds a valid read lease (dissertation 6.4.1).';
  readonly watches = ['step'] as const;
  hasExamined = false;
  #latest: { readonly term: Term; readonly leader: NodeId } | null = null;
  readonly #steps = new Map<NodeId, Step>();

  observe(world: WorldObservation): string | null {
    if (world.kind !== 'replica' || world.observation.kind !== 'step') return null;
    const { state } = world.observation;
    const isCurrent = this.#hasCurrentTime(world.replica, { atMs: world.atMs, now: state.now });
    if (state.role !== 'leader') return null;
    const { term } = state.hardState;
    this.hasExamined ||= this.#latest !== null && term !== this.#latest.term;
    if (this.#latest === null || term > this.#latest.term) {
      this.#latest = { term, leader: world.replica };
    } else if (term < this.#latest.term && isCurrent && holdsLease(state)) {
      const other = `${this.#latest.leader} leads term ${this.#latest.term}`;
      return `${world.replica} of term ${term} still considers its read lease valid, but ${other}`;
    }
    return null;
  }

  /**
   * Returns whether the clock reading that the replica used for this step (the processing of one input) is
   * current. A process can be paused between receiving an input and finishing the step, which leaves the
   * reading stale, so that an expired lease still looks valid. That is safe: any read granted in the step was
   * requested earlier, while the lease was valid, and the next step uses a fresh reading.
   */
  #hasCurrentTime(replica: NodeId, { atMs, now }: Omit<Step, 'isCurrent'>): boolean {
    const before = this.#steps.get(replica) ?? { atMs, now, isCurrent: true };
    const elapsedMs = atMs - before.atMs;
    const isCurrent = elapsedMs === 0 ? before.isCurrent : (now - before.now) * 2 >= elapsedMs;
    this.#steps.set(replica, { atMs, now, isCurrent });
    return isCurrent;
  }
}

interface Step {
  readonly atMs: number;
  /**
   * The reading of the replica's own clock when it processed this input. It can differ from the observer's
   * time, `atMs`.
   */
  readonly now: number;
  readonly isCurrent: boolean;
}
