import type { NodeId, RequestId } from '../../../../src/raft/identity.ts';
import type { Index } from '../../../../src/raft/log/entry.ts';
import type { Checker, WorldObservation } from '../checker.ts';

/**
 * Checks that a linearizable read covers every entry that was committed anywhere when the read began. The check
 * applies to the index that the core grants, and to the state on which the node runs the query. Unlike
 * linearizability, it does not depend on the keys that the missed entries write.
 */
export class ReadIndex implements Checker {
  readonly name = 'read-index';
  readonly property = 'A read covers every entry that was committed before it began (dissertation 6.4).';
  readonly watches = ['step', 'read-requested', 'read-granted', 'read-called', 'read-answered'] as const;
  hasExamined = false;
  readonly #checksLeases: boolean;
  #commitIndex: Index = 0;
  /** For each pending read, the highest index that was committed anywhere when it began. */
  readonly #reads = new Map<string, Index>();

  /** @param checksLeases - False if the clocks break the assumption of lease reads. */
  constructor(checksLeases = true) {
    this.#checksLeases = checksLeases;
  }

  /** The state on which later verdicts depend, for `npm run explore`. */
  get memory(): unknown {
    return [this.#checksLeases, this.#commitIndex, this.#reads];
  }

  observe(world: WorldObservation): string | null {
    if (world.kind !== 'replica') return null;
    const { replica, observation: seen } = world;
    if (seen.kind === 'step') this.#commitIndex = Math.max(this.#commitIndex, seen.state.commitIndex);
    if (seen.kind === 'read-requested' || seen.kind === 'read-called') {
      const isChecked = this.#checksLeases || !seen.lease;
      this.#reads.set(nameOf(replica, seen.readId), isChecked ? this.#commitIndex : 0);
    }
    if (seen.kind !== 'read-granted' && seen.kind !== 'read-answered') return null;
    const read = nameOf(replica, seen.readId);
    const committed = this.#reads.get(read) ?? 0;
    this.#reads.delete(read);
    this.hasExamined ||= committed > 0;
    if (seen.index >= committed) return null;
    const verb = seen.kind === 'read-granted' ? 'granted' : 'answered';
    return `read ${read} was ${verb} at index ${seen.index}, but entry ${committed} was committed before it was requested`;
  }
}

function nameOf(replica: NodeId, id: RequestId | number): string {
  return typeof id === 'number' ? `number ${id} on ${replica}` : `${id.boot}.${id.sequence} on ${replica}`;
}
