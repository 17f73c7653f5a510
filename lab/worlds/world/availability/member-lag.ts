import type { NodeId } from '../../../../src/raft/identity.ts';
import type { Index } from '../../../../src/raft/log/entry.ts';
import type { ConvergingCluster } from './agreement.ts';

/**
 * Follows which members are *behind*: they are down, or have not applied what was committed one interval earlier. Under
 * load, equal indexes cannot be required, because a follower always learns of a commit after its leader.
 */
export class MemberLag {
  behind: readonly NodeId[] = [];
  readonly #cluster: ConvergingCluster;
  readonly #intervalMs: number;
  #commitIndex: Index = 0;
  #dueAtMs = 0;

  constructor(cluster: ConvergingCluster, intervalMs: number) {
    this.#cluster = cluster;
    this.#intervalMs = intervalMs;
  }

  /** Call it at short intervals. A member stops being behind as soon as it has caught up. */
  sample(nowMs: number): void {
    const isDue = nowMs >= this.#dueAtMs;
    this.behind = (isDue ? this.#cluster.members : this.behind).filter((id) => this.#lags(id));
    if (isDue) this.#beginInterval(nowMs);
  }

  /** Counts each member as behind until it has applied what is committed now. */
  restart(nowMs: number): void {
    this.#beginInterval(nowMs);
    this.behind = this.#cluster.members.filter((id) => this.#lags(id));
  }

  #lags(id: NodeId): boolean {
    return (this.#cluster.machine(id).node?.status().appliedIndex ?? -1) < this.#commitIndex;
  }

  #beginInterval(nowMs: number): void {
    const statuses = this.#cluster.members.map((id) => this.#cluster.machine(id).node?.status());
    this.#commitIndex = Math.max(0, ...statuses.map((status) => status?.commitIndex ?? 0));
    this.#dueAtMs = nowMs + this.#intervalMs;
  }
}
