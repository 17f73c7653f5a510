import type { ClusterId } from '../raft/identity.ts';

/** The cluster that a replica says it belongs to. At least one of the ids is known. */
export interface ClusterIdentity {
  /** The cluster id of the replica's group. Null if the replica uses protocol version 1001. */
  readonly group: ClusterId | null;
  /**
   * The cluster id in the replica's handshake. On a host it need not be that of the group, so it is compared
   * only with other handshakes, and only if a replica of version 1001 leaves nothing else to compare.
   */
  readonly endpoint: ClusterId | null;
}

/** Ties calls to one cluster, so that a client that follows a new cluster does not take them along. */
export interface ClusterPin {
  /** The only cluster to which the calls are sent. If it is null, the first answer sets it to its cluster. */
  clusterId: ClusterId | null;
}

/** The option of a client's `propose` and `read` that a node lacks, because a node stays in its cluster. */
export interface PinOptions {
  /** Fails the call with the reason `cluster-changed` instead of sending it to another cluster. */
  readonly pin?: ClusterPin | undefined;
}

export function areDifferentClusters(a: ClusterIdentity, b: ClusterIdentity): boolean {
  if (a.group !== null && b.group !== null) return a.group !== b.group;
  return a.endpoint !== null && b.endpoint !== null && a.endpoint !== b.endpoint;
}

/** Fills in the ids that `known` lacks from another replica of the same cluster. */
export function completeIdentity(known: ClusterIdentity, more: ClusterIdentity): ClusterIdentity {
  return { group: known.group ?? more.group, endpoint: known.endpoint ?? more.endpoint };
}

export function clusterIdOf(identity: ClusterIdentity | null): ClusterId | null {
  return identity?.group ?? identity?.endpoint ?? null;
}

/** Returns the largest set of replicas that belong to one cluster. Of equally large sets, the first wins. */
export function largestCluster<Replica extends { readonly identity: ClusterIdentity }>(
  replicas: readonly Replica[],
): Replica[] {
  let largest: Replica[] = [];
  for (const { identity } of replicas) {
    const same = replicas.filter((other) => !areDifferentClusters(identity, other.identity));
    if (same.length > largest.length) largest = same;
  }
  return largest;
}
