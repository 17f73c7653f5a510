import type { ClusterId } from '../raft/identity.ts';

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

/** Returns the largest set of replicas that belong to one cluster. Of equally large sets, the first wins. */
export function largestCluster<Replica extends { readonly clusterId: ClusterId }>(
  replicas: readonly Replica[],
): Replica[] {
  let largest: Replica[] = [];
  for (const { clusterId } of replicas) {
    const same = replicas.filter((other) => other.clusterId === clusterId);
    if (same.length > largest.length) largest = same;
  }
  return largest;
}
