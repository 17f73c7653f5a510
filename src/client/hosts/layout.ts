import { GroupHealth, memberProblemOf } from '../../common/group-health.ts';
import { type CopyStatus, type HostReport, indexOfConfiguration } from '../../common/placement.ts';
import type { ClusterId, GroupId, NodeId } from '../../raft/identity.ts';
import {
  type Configuration,
  emptyConfiguration,
  isJoint,
  type Member,
  members,
  REPLACES,
} from '../../raft/membership/configuration.ts';

/** One host's answer to a survey. */
export interface HostAnswer extends HostReport {
  /** Empty if the host did not answer, and only its address is known. */
  readonly id: NodeId;
  readonly address: string;
  /** Why the host did not answer, or null if it did. */
  readonly error: { readonly code: string; readonly message: string } | null;
  readonly copies: readonly CopyStatus[];
}

/** Where the groups are, according to the hosts that answered. The hosts answer at slightly different times. */
export interface Layout {
  readonly hosts: readonly HostAnswer[];
  /** The hosts that answered, by id. */
  readonly up: ReadonlyMap<NodeId, HostAnswer>;
  readonly groups: readonly GroupLayout[];
  /** The addresses at which the groups reach their members. The operator may use others, such as tunnels. */
  readonly addresses: ReadonlyMap<NodeId, string>;
}

export interface GroupLayout {
  readonly name: GroupId;
  /** The clusters that the copies belong to. There are several while a restored group replaces its predecessor. */
  readonly clusterIds: readonly ClusterId[];
  /** The host that claims to lead in the highest term, or null if none does. */
  readonly leader: NodeId | null;
  /** The leader's configuration or, without a leader, the latest one that any copy has. */
  readonly configuration: Configuration;
  /** Whether the leader reports that this configuration is committed, and that no change is in progress. */
  readonly isSettled: boolean;
  readonly copies: ReadonlyMap<NodeId, CopyStatus>;
}

/** Something that keeps an operation from finishing. */
export interface PlacementProblem {
  /** The group that has the problem, or null if it concerns a whole host. */
  readonly group: GroupId | null;
  readonly message: string;
}

/** Merges the hosts' answers. The result is sorted, so that two operators make the same plan from it. */
export function layoutOf(answers: readonly HostAnswer[]): Layout {
  const hosts = [...answers].sort((a, b) => compare(a.id, b.id) || compare(a.address, b.address));
  const copies = new Map<GroupId, Map<NodeId, CopyStatus>>();
  for (const host of hosts)
    for (const copy of host.copies)
      copies.set(copy.group, (copies.get(copy.group) ?? new Map()).set(host.id, copy));
  const groups = [...copies]
    .sort(([a], [b]) => compare(a, b))
    .map(([name, ofGroup]) => groupOf(name, ofGroup));
  const addresses = new Map<NodeId, string>();
  for (const group of groups) {
    // A member whose copy is gone may have been on another machine with the same id.
    for (const { id, incarnation, address } of members(group.configuration))
      if (group.copies.get(id)?.incarnation === incarnation) addresses.set(id, address);
  }
  return {
    hosts,
    up: new Map(hosts.filter(({ error }) => error === null).map((host) => [host.id, host])),
    groups,
    addresses,
  };
}

/** Returns why no operation can work on the group at the moment, or null if one can. */
export function whyUnavailable({ clusterIds, leader, isSettled }: GroupLayout): string | null {
  if (clusterIds.length > 1)
    return `its copies belong to different clusters (${clusterIds.join(', ')}); remove the outdated ones with host.remove`;
  if (leader === null) return 'none of the hosts that answer is its leader';
  return isSettled ? null : 'a membership change is in progress';
}

/** Whether a plain drain has reported, or is about to report, that the host can stop. */
export const isStopping = (host?: HostAnswer): boolean => (host?.marks.stops.length ?? 0) > 0;

/** Whether the host has a mark of either kind, and so gets no replicas. */
export const isDrained = (host?: HostAnswer): boolean => isStopping(host) || host?.marks.isRetiring === true;

/** The value of `REPLACES` for a learner that becomes an additional voter. It is not a valid id. */
export const NO_MEMBER = '+';
/** The metadata key that marks a voter whose removal has begun. */
export const LEAVING = 'kontiki.leaving';

export function isMoveTarget({ metadata }: Member): boolean {
  return metadata?.[REPLACES] !== undefined;
}

export const isLeaving = ({ metadata }: Member): boolean => metadata?.[LEAVING] !== undefined;

/** Judges a group by its hosts' reports. A copy that is only stored counts as absent. */
export function healthOf({ configuration, clusterIds, copies }: GroupLayout): GroupHealth {
  return new GroupHealth(configuration, (member) => {
    const copy = copies.get(member.id);
    const report = copy?.replica ? { ...copy, problem: copy.replica.problem ?? null } : null;
    return memberProblemOf(member, clusterIds[0] ?? null, report);
  });
}

function groupOf(name: GroupId, copies: ReadonlyMap<NodeId, CopyStatus>): GroupLayout {
  const replicas = [...copies].flatMap(([id, { replica }]) => (replica === null ? [] : { id, ...replica }));
  const [best] = replicas.sort(
    (a, b) =>
      Number(b.isLeader) - Number(a.isLeader) ||
      b.term - a.term ||
      indexOfConfiguration(b.configuration) - indexOfConfiguration(a.configuration),
  );
  const leader = best?.isLeader === true ? best : null;
  return {
    name,
    clusterIds: [...new Set([...copies.values()].flatMap(({ clusterId }) => clusterId ?? []))],
    leader: leader?.id ?? null,
    configuration: best?.configuration ?? emptyConfiguration,
    isSettled: leader?.isCommitted === true && !leader.isChanging && !isJoint(leader.configuration),
    copies,
  };
}

const compare = (a: string, b: string): number => Number(a > b) - Number(a < b);
