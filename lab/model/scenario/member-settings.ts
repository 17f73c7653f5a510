import type { NodeId } from '../../../src/raft/identity.ts';
import { defaultRaftOptions } from '../../../src/raft/options.ts';
import type { ClusterSpec } from './scenario.ts';

/** Returns the cluster's settings with those of `cluster.members` for one machine. */
export function specOfMember(cluster: ClusterSpec, id: NodeId): ClusterSpec {
  const { applyLatency, priority } = cluster.members?.[Number(id.slice(1)) - 1] ?? {};
  const raft = { ...cluster.options?.raft, electionPriority: priority };
  return {
    ...cluster,
    ...(applyLatency && { applyLatency }),
    ...(priority !== undefined && { options: { ...cluster.options, raft } }),
  };
}

export function priorityOfMember(cluster: ClusterSpec, id: NodeId): number {
  return specOfMember(cluster, id).options?.raft?.electionPriority ?? defaultRaftOptions.electionPriority;
}

/** Returns the longest time that any member takes for a command without a fault. */
export function slowestApplyMs({ applyLatency, members = [] }: ClusterSpec): number {
  return Math.max(applyLatency?.toMs ?? 0, ...members.map((member) => member.applyLatency?.toMs ?? 0));
}
