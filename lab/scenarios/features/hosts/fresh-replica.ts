import type { Incarnation, NodeId } from '../../../../src/raft/identity.ts';
import type { Checker, WorldObservation } from '../../../worlds/checkers/checker.ts';

/**
 * Checks that a replica that returns to a host from which it was removed is a new server. One instance follows
 * a group through all its recreations. An incarnation that never persisted anything may be used again, because
 * it has promised nothing.
 *
 * Does not check: that the old files are deleted (hosts-at-rest does).
 */
export class FreshReplica implements Checker {
  readonly name = 'fresh-replica';
  readonly property =
    'A replica that was removed from its host returns with an empty log and a new incarnation (docs/reference/groups.md).';
  readonly watches = ['opened', 'persisted'] as const;
  hasExamined = false;
  readonly #current = new Map<NodeId, Incarnation>();
  readonly #used = new Set<Incarnation>();
  readonly #removed = new Set<NodeId>();

  observe(world: WorldObservation): string | null {
    const { replica } = world;
    if (world.kind === 'wiped') this.#removed.add(replica);
    if (world.kind === 'rolled-back') this.#removed.delete(replica);
    if (world.kind !== 'replica') return null;
    const { observation } = world;
    if (observation.kind !== 'opened') {
      const incarnation = this.#current.get(replica);
      if (incarnation !== undefined) this.#used.add(incarnation);
      return null;
    }
    const { incarnation, clusterId } = observation.identity;
    const { lastIndex, hardState } = observation.recovered;
    this.#current.set(replica, incarnation);
    if (!this.#removed.delete(replica)) return null;
    this.hasExamined = true;
    if (lastIndex > 0 || hardState.term > 0)
      return `${replica} was removed, but returned in term ${hardState.term} with a log that ends at ${lastIndex}`;
    if (clusterId !== null) return `${replica} was removed, but returned as a member of its old cluster`;
    return this.#used.has(incarnation)
      ? `${replica} was removed, but returned with an old incarnation`
      : null;
  }
}
