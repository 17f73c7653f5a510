import type { NodeId } from '../../src/raft/identity.ts';
import type { Index } from '../../src/raft/log/entry.ts';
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

  /** Call it at short intervals. */
  sample(nowMs: number): void {
    if (nowMs < this.#dueAtMs) return;
    this.#dueAtMs = nowMs + this.#intervalMs;
    const { members } = this.#cluster;
    const statuses = members.map((id) => this.#cluster.machine(id).node?.status());
    this.behind = members.filter((_, at) => (statuses[at]?.appliedIndex ?? -1) < this.#commitIndex);
    this.#commitIndex = Math.max(0, ...statuses.map((status) => status?.commitIndex ?? 0));
  }
}
