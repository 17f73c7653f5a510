import type { Observation } from '../../../../src/node/base/observation.ts';
import type { ClusterId, GroupId, NodeId } from '../../../../src/raft/identity.ts';
import type { Entry, Index } from '../../../../src/raft/log/entry.ts';
import type { RaftState } from '../../../../src/raft/state.ts';
import type { SimulatedClock } from '../../../worlds/world/simulated/engine/clock.ts';

export interface AppliedEntry {
  readonly entry: Entry;
  /** The number of entries of all groups that were applied before. */
  readonly order: number;
  /** The date of the archive's clock then, and the sum of the steps by which it had been set back. */
  readonly wallMs: number;
  readonly setBackMs: number;
}

/** Records each entry when the first replica applies it. That is after its proposal, and before its acknowledgement. */
export class AppliedLogs {
  count = 0;
  /** Whether a member has restarted or has installed a snapshot, and so may lack entries in spite of a hold. */
  mayLackEntries = false;
  /** The latest cluster of each group. */
  readonly clusters = new Map<GroupId, ClusterId>();
  readonly #clock: SimulatedClock;
  readonly #entries = new Map<string, AppliedEntry>();
  readonly #lastIndexes = new Map<ClusterId, Index>();
  readonly #states = new Map<string, RaftState>();

  constructor(clock: SimulatedClock) {
    this.#clock = clock;
  }

  /** The state of each replica at its latest step. */
  get states(): ReadonlyMap<string, RaftState> {
    return this.#states;
  }

  at(clusterId: ClusterId, index: Index): AppliedEntry | undefined {
    return this.#entries.get(`${clusterId} ${index}`);
  }

  lastIndexOf(clusterId: ClusterId): Index {
    return this.#lastIndexes.get(clusterId) ?? 0;
  }

  /** Returns the cluster of an entry that is applied for the first time, and null for any other observation. */
  observe(member: NodeId, group: GroupId, observation: Observation): ClusterId | null {
    const replica = `${group} on ${member}`;
    if (observation.kind === 'step') this.#states.set(replica, observation.state);
    this.mayLackEntries ||=
      (observation.kind === 'opened' && this.#states.has(replica)) ||
      (observation.kind === 'snapshot-stored' && observation.origin === 'received');
    const clusterId = this.#states.get(replica)?.clusterId;
    if (observation.kind !== 'applied' || !clusterId) return null;
    const { entry } = observation;
    if (entry.index <= this.lastIndexOf(clusterId)) return null;
    const { wallMs, setBackMs } = this.#clock;
    this.#entries.set(`${clusterId} ${entry.index}`, { entry, order: this.count++, wallMs, setBackMs });
    this.#lastIndexes.set(clusterId, entry.index);
    this.clusters.set(group, clusterId);
    return clusterId;
  }
}
