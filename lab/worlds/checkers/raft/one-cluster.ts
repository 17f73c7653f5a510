import type { NodeId, RequestId } from '../../../../src/raft/identity.ts';
import { type Checker, endsProcess, type Violation, type WorldObservation } from '../checker.ts';

interface Cluster {
  readonly clusterId: string;
  readonly bootstrapNode: NodeId;
  /**
   * True once the newly bootstrapped cluster has committed an entry, or a second replica holds its first
   * entry durably. From then on, bootstrapping another cluster is always a violation.
   */
  isEstablished: boolean;
  /** True once the process of the replica that bootstrapped the cluster has died. */
  isLost: boolean;
}

/**
 * Checks that only one cluster is ever bootstrapped, based on the cluster ids in written entries. Two
 * clusters would each serve clients without knowing of the other, and checkers that assume a single log would
 * not detect that. A cluster is not established while only its bootstrap node holds its entries and nothing
 * is committed. If that node dies, the others may legitimately bootstrap a new cluster. The run is then
 * reported as undecided, because all checkers assume a single cluster.
 */
export class OneCluster implements Checker {
  readonly name = 'one-cluster';
  readonly property = 'At most one cluster is ever bootstrapped.';
  readonly watches = ['write', 'persisted', 'raft-event'] as const;
  #first: Cluster | null = null;
  /**
   * For each replica, the id of its latest write that contained a configuration entry of the cluster that was
   * bootstrapped first. Once that write is durable, the replica is known to hold an entry of that cluster.
   */
  readonly #writes = new Map<NodeId, RequestId>();

  observe(world: WorldObservation): Violation | null {
    const { atMs, replica } = world;
    const first = this.#first;
    if (endsProcess(world)) {
      this.#writes.delete(replica);
      if (first?.bootstrapNode === replica) first.isLost = true;
    }
    if (world.kind !== 'replica') return null;
    const { observation } = world;
    if (observation.kind === 'write') {
      for (const entry of observation.write.entries) {
        if (entry.kind !== 'configuration') continue;
        this.#first ??= {
          clusterId: entry.clusterId,
          bootstrapNode: replica,
          isEstablished: false,
          isLost: false,
        };
        const { clusterId, bootstrapNode, isEstablished, isLost } = this.#first;
        this.#writes.set(replica, observation.write.writeId);
        if (entry.clusterId === clusterId) continue;
        const message =
          `${replica} wrote entry ${entry.index} of cluster ${entry.clusterId}, ` +
          `but ${bootstrapNode} had already bootstrapped cluster ${clusterId}`;
        const isHarmless = isLost && !isEstablished;
        return { checker: this.name, message, atMs, ...(isHarmless ? { undecided: true } : {}) };
      }
    } else if (first !== null && !first.isEstablished) {
      const isCommitted = observation.kind === 'raft-event' && observation.event.kind === 'commit-advanced';
      const written = this.#writes.get(replica);
      const isHeld =
        observation.kind === 'persisted' &&
        written !== undefined &&
        replica !== first.bootstrapNode &&
        observation.writeId.sequence >= written.sequence;
      first.isEstablished = isCommitted || isHeld;
    }
    return null;
  }
}
