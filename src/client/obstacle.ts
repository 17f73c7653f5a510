import type { UnusableReason } from '../common/error-reasons.ts';
import type { ClusterId } from '../raft/identity.ts';
import type { ClientRefusal } from '../transport/client-channel.ts';
import { largestCluster } from './cluster-identity.ts';

/** A connection attempt that failed for a reason that reconnecting does not cure. */
export type Refusal = { readonly dialledAt: number } & (
  | { readonly reason: ClientRefusal }
  /** The replica belongs to the cluster `clusterId`, which is not the client's. */
  | { readonly reason: 'cluster-changed'; readonly clusterId: ClusterId }
);

/** Evidence that no call can succeed until an operator changes something. */
export interface Obstacle {
  readonly reason: UnusableReason;
  /**
   * The time at which the oldest connection attempt in the evidence began. Only calls that began before it
   * may fail, because the operator may have removed the obstacle before a later call.
   */
  readonly confirmedAt: number;
  /** For `cluster-changed`, the cluster that has taken over the members' addresses. */
  readonly successor: ClusterId | null;
}

/**
 * Decides whether the members' refusals rule out every call. A single member that is down, or that does not
 * answer, may be restarting and may then accept the client, so every member must refuse.
 *
 * A change of cluster needs only a majority, because the old cluster cannot form a quorum without it. A
 * minority proves nothing: those may be stray replicas, while the client is cut off from a healthy cluster.
 *
 * @param refusals - For each member, how its latest connection attempt was refused, or null if it was not.
 */
export function findObstacle(refusals: readonly (Refusal | null)[]): Obstacle | null {
  const newestFirst = refusals
    .filter((refusal) => refusal !== null)
    .sort((a, b) => b.dialledAt - a.dialledAt);
  const foreign = largestCluster(newestFirst.filter((refusal) => refusal.reason === 'cluster-changed'));
  const deciding = foreign[Math.floor(refusals.length / 2)];
  if (deciding !== undefined)
    return { reason: 'cluster-changed', confirmedAt: deciding.dialledAt, successor: deciding.clusterId };
  const oldest = newestFirst[refusals.length - 1];
  const reason = refusals.find((refusal) => refusal?.reason !== 'cluster-changed')?.reason;
  if (oldest === undefined || reason === undefined) return null;
  return { reason, confirmedAt: oldest.dialledAt, successor: null };
}

/** The explanation of each obstacle, for error messages. */
export const obstacleTexts: Readonly<Record<UnusableReason, string>> = {
  'cluster-changed':
    "another cluster has replaced the one that this client used, for example after a restore; create a new client, or connect with `whenClusterChanges: 'follow'`",
  'not-trusted': 'every member refuses this client; check the `secret` or the `tls` option on both sides',
  'not-served': "every member refuses this client; check `group`, and the nodes' `serveClients` option",
  'other-version': 'every member refuses this client; run releases of kontiki with a common protocol version',
  'other-receiver': 'no member answers at its address; check the ids and addresses in `members`',
};

export function isUnusableReason(reason: string): reason is UnusableReason {
  return Object.hasOwn(obstacleTexts, reason);
}
