import type { Observation } from '../../../../../../src/node/base/observation.ts';
import type { NodeId } from '../../../../../../src/raft/identity.ts';
import type { Index } from '../../../../../../src/raft/log/entry.ts';
import type { ServiceGroup } from '../../../../../../src/service/options.ts';

/** A member counts as behind at half of the lag that its readiness probe documents. */
const LAG_MS_MAX = 1000;

interface GroupProgress {
  commitIndex: Index;
  readonly appliedIndexes: Map<NodeId, Index>;
  /** The commit index at each sample, back to the last one that is `LAG_MS_MAX` old. */
  readonly earlier: { readonly atMs: number; readonly commitIndex: Index }[];
}

/** Knows when each member of a service has last lacked an entry that had been committed for a second, in any group. */
export class ApplyLags {
  readonly #nowMs: () => number;
  readonly #groups = new Map<ServiceGroup, GroupProgress>();
  readonly #behindAtMs = new Map<NodeId, number>();

  constructor(nowMs: () => number) {
    this.#nowMs = nowMs;
  }

  observe(member: NodeId, group: ServiceGroup, observation: Observation): void {
    if (observation.kind !== 'step') return;
    const progress = this.#groups.get(group) ?? { commitIndex: 0, appliedIndexes: new Map(), earlier: [] };
    this.#groups.set(group, progress);
    progress.commitIndex = Math.max(progress.commitIndex, observation.state.commitIndex);
    progress.appliedIndexes.set(member, observation.state.appliedIndex);
  }

  /** Call it at short intervals. */
  sample(): void {
    const atMs = this.#nowMs();
    for (const { commitIndex, appliedIndexes, earlier } of this.#groups.values()) {
      earlier.push({ atMs, commitIndex });
      while ((earlier[1]?.atMs ?? atMs) <= atMs - LAG_MS_MAX) earlier.shift();
      for (const [id, index] of appliedIndexes)
        if (index < (earlier[0]?.commitIndex ?? 0)) this.#behindAtMs.set(id, atMs);
    }
  }

  behindAtMs(member: NodeId): number {
    return this.#behindAtMs.get(member) ?? 0;
  }
}
