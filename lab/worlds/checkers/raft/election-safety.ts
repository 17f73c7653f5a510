import type { NodeId, ReplicaId } from '../../../../src/raft/identity.ts';
import type { Term } from '../../../../src/raft/log/entry.ts';
import type { Checker, WorldObservation } from '../checker.ts';

/**
 * Checks that each term has at most one leader. A replica that restarts and leads the same term again counts
 * as a second leader, because it was elected a second time.
 *
 * Does not check: whether the votes in an election were valid (monotone and durable-before-send do).
 */
export class ElectionSafety implements Checker {
  readonly name = 'election-safety';
  readonly property = 'At most one leader is elected in a term (paper 5.2).';
  readonly watches = ['opened', 'raft-event', 'step'] as const;
  readonly #leaders = new Map<Term, { readonly leader: ReplicaId; readonly sinceMs: number }>();
  readonly #running = new Map<NodeId, ReplicaId>();

  /** The state on which later verdicts depend, for `npm run explore`. */
  get memory(): unknown {
    return [this.#leaders, this.#running];
  }

  observe(world: WorldObservation): string | null {
    if (world.kind !== 'replica') return null;
    const { observation, replica, atMs } = world;
    switch (observation.kind) {
      case 'opened':
        this.#running.set(replica, observation.identity);
        return null;
      case 'step': {
        const { role, hardState, self } = observation.state;
        return role === 'leader' ? this.#checkLeader(self, hardState.term, atMs) : null;
      }
      case 'raft-event': {
        const { event } = observation;
        if (event.kind !== 'role-changed' || event.role !== 'leader') return null;
        const running = this.#running.get(replica);
        return running ? this.#checkLeader(running, event.term, atMs) : null;
      }
      default:
        return null;
    }
  }

  #checkLeader(leader: ReplicaId, term: Term, atMs: number): string | null {
    const known = this.#leaders.get(term);
    if (!known) {
      const { id, incarnation, boot } = leader;
      this.#leaders.set(term, { leader: { id, incarnation, boot }, sinceMs: atMs });
      return null;
    }
    const { leader: first, sinceMs } = known;
    if (first.id === leader.id && first.incarnation === leader.incarnation && first.boot === leader.boot) {
      return null;
    }
    const since = `${describeReplica(first)} has led since ${sinceMs} ms`;
    return `two leaders in term ${term}: ${describeReplica(leader)} leads, and ${since}`;
  }
}

function describeReplica({ id, incarnation, boot }: ReplicaId): string {
  return `${id} (incarnation ${incarnation}, boot ${boot})`;
}
