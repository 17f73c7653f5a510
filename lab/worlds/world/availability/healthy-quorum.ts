import type { NodeId } from '../../../../src/raft/identity.ts';
import type { Configuration, Member } from '../../../../src/raft/membership/configuration.ts';
import { identityKey, isQuorum } from '../../checkers/raft/quorums.ts';

/** A link counts as connected only if its one-way latency fits this often into the shortest election timeout. */
export const LATENCIES_PER_TIMEOUT = 4;

/** The health of a cluster's members and links, as seen by an outside observer. */
export interface ClusterHealth {
  /**
   * The configurations that members may currently be using, oldest first. Only the first can be known to be
   * committed. Empty until the first leader is elected.
   */
  readonly configurations: readonly Configuration[];
  /**
   * Whether this exact member (id and incarnation) is running at its listed address, with no fault active on
   * its process, disk, clocks or state machine.
   */
  isHealthy(member: Member): boolean;
  /**
   * Whether replica `one` would contact `member` at its current address. False if the latest configuration in
   * the log of `one` lists that member at another address.
   */
  knowsAddressOf(one: NodeId, member: Member): boolean;
  /**
   * Whether the leader's state machine is slow or hung. The cluster is then not required to serve clients,
   * because such a leader may wait ten election timeouts before it transfers leadership.
   */
  readonly leaderAppliesSlowly: boolean;
  /**
   * Whether messages pass in both directions between the two machines, with low latency and little loss.
   *
   * @param toleratedMs - A latency that counts as low, even if it exceeds the usual limit.
   */
  areConnected(one: NodeId, other: NodeId, toleratedMs?: number): boolean;
}

/**
 * Looks for a quorum of healthy members that can all reach each other, which should be able to commit and
 * serve clients on its own. Returns the text "<quorum members> of <all healthy members>", or null if no such
 * quorum was found.
 *
 * The search is greedy, so it can miss a quorum in a network with many partitions. A quorum is also rejected
 * if it is smaller than the number of learners cut off from it: clients may try all of those learners first,
 * and wait at each.
 *
 * @param clientMachines - The machines whose network links the clients use, if partitions affect the clients.
 *   At least one must reach every member of the quorum.
 */
export function findHealthyQuorum(
  cluster: ClusterHealth,
  clientMachines: readonly NodeId[] = [],
): string | null {
  if (cluster.leaderAppliesSlowly) return null;
  const found = findHealthyMembers(cluster, { clientMachines });
  return found && describeQuorum(found);
}

export interface HealthyMembers {
  readonly quorum: readonly Member[];
  readonly healthy: readonly Member[];
}

export function describeQuorum({ quorum, healthy }: HealthyMembers): string {
  return `${quorum.map(identityKey).join(' ')} of ${healthy.map(identityKey).join(' ')}`;
}

interface Search {
  readonly clientMachines?: readonly NodeId[];
  /** Replaces the cluster's own test. */
  readonly isHealthy?: ClusterHealth['isHealthy'];
  /** Replaces the cluster's own test. */
  readonly areConnected?: ClusterHealth['areConnected'];
  /** The member whose quorum is preferred. */
  readonly first?: NodeId | null;
}

/** Like `findHealthyQuorum`, but returns the members, and does so even if the leader is slow. */
export function findHealthyMembers(
  cluster: ClusterHealth,
  {
    clientMachines = [],
    isHealthy = (member) => cluster.isHealthy(member),
    areConnected = (one, other) => cluster.areConnected(one, other),
    first: preferred,
  }: Search,
): HealthyMembers | null {
  const { configurations } = cluster;
  const latest = configurations.at(-1);
  if (latest === undefined) return null;
  const { voters, outgoing } = latest;
  const members =
    outgoing.length === 0
      ? voters
      : [...new Map([...voters, ...outgoing].map((member) => [identityKey(member), member])).values()];
  const healthy = members.filter(isHealthy);
  // Two members can communicate only if they are connected and know each other's current address. A replica
  // that missed a member's change of address still uses the old one.
  const canCommunicate = (one: Member, other: Member): boolean =>
    areConnected(one.id, other.id) &&
    cluster.knowsAddressOf(one.id, other) &&
    cluster.knowsAddressOf(other.id, one);
  for (const first of healthy.toSorted((a, b) => Number(b.id === preferred) - Number(a.id === preferred))) {
    const group = [first];
    for (const one of healthy) {
      if (one !== first && group.every((member) => canCommunicate(member, one))) group.push(one);
    }
    // The common case needs no counting: all voters of the only configuration are a quorum.
    if (configurations.length > 1 || group.length < members.length) {
      const identities = new Set(group.map(identityKey));
      if (!configurations.every((configuration) => isQuorum(configuration, identities))) continue;
    }
    const isReached = (clientMachine: NodeId): boolean =>
      group.every(({ id }) => id === clientMachine || areConnected(clientMachine, id));
    if (clientMachines.length > 0 && !clientMachines.some(isReached)) continue;
    const isConnected = ({ id }: Member): boolean => group.some((one) => areConnected(one.id, id));
    if (latest.learners.filter((learner) => !isConnected(learner)).length > group.length) continue;
    return { quorum: group, healthy };
  }
  return null;
}
