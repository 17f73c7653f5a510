import { describeProblems } from '../../common/group-health.ts';
import type { GroupId, NodeId } from '../../raft/identity.ts';
import { members } from '../../raft/membership/configuration.ts';
import { healthOf, isStopping, type Layout, whyUnavailable } from './layout.ts';

/** The hosts and their groups. */
export interface Placement {
  readonly hosts: readonly HostSummary[];
  readonly groups: readonly GroupSummary[];
  readonly notes: readonly PlacementNote[];
}

/** A risk that an operator should know of, although it is not a problem. */
export interface PlacementNote {
  readonly kind: 'no-fault-tolerance' | 'zone-majority' | 'drain-not-recorded';
  readonly groups: readonly GroupId[];
  readonly message: string;
}

export interface HostSummary {
  /** Empty if the host did not answer, and only its address is known. */
  readonly id: NodeId;
  readonly address: string;
  readonly zone: string | null;
  /** `leaders` after a plain drain, `replicas` after a drain of the replicas, and otherwise null. */
  readonly drained: 'leaders' | 'replicas' | null;
  /** The number of groups that list the host as a voter or learner. */
  readonly replicas: number;
  readonly leaders: number;
  /** The number of copies that the host stores although their groups do not list it. */
  readonly leftovers: number;
  /** Why the host did not answer, or null if it did. */
  readonly error: { readonly code: string; readonly message: string } | null;
}

export interface GroupSummary {
  readonly name: GroupId;
  readonly leader: NodeId | null;
  readonly voters: readonly NodeId[];
  readonly learners: readonly NodeId[];
  /** The hosts that store a copy of the group without being members. */
  readonly leftovers: readonly NodeId[];
  /** The problem with the group, or null if it has a leader and all its members are running. */
  readonly problem: string | null;
}

export function summaryOf(layout: Layout): Placement {
  const hosts = layout.hosts.map((host) => ({
    id: host.id,
    address: host.address,
    zone: host.zone ?? null,
    drained: host.marks.isRetiring ? ('replicas' as const) : isStopping(host) ? ('leaders' as const) : null,
    replicas: 0,
    leaders: 0,
    leftovers: 0,
    error: host.error,
  }));
  const byId = new Map(hosts.map((host) => [host.id, host]));
  const count = (field: 'replicas' | 'leaders' | 'leftovers', ids: Iterable<NodeId>): void => {
    for (const id of ids) {
      const host = byId.get(id);
      if (host !== undefined) host[field] += 1;
    }
  };
  const groups = layout.groups.map((group): GroupSummary => {
    const { name, leader, configuration, copies } = group;
    const ids = new Set(members(configuration).map(({ id }) => id));
    const leftovers = [...copies.keys()].filter((id) => !ids.has(id));
    count('replicas', ids);
    count('leaders', leader === null ? [] : [leader]);
    count('leftovers', leftovers);
    const { problems } = healthOf(group);
    return {
      name,
      leader,
      voters: configuration.voters.map(({ id }) => id),
      learners: configuration.learners.map(({ id }) => id),
      leftovers,
      problem:
        whyUnavailable(group) ??
        (problems.length === 0 ? null : describeProblems(problems, 'it is not running on')),
    };
  });
  return { hosts, groups, notes: notesOf(layout) };
}

function notesOf({ groups, up }: Layout): PlacementNote[] {
  const fragile: GroupId[] = [];
  const byZone = new Map<string, GroupId[]>();
  for (const group of groups) {
    const health = healthOf(group);
    if (health.toleratesNoFailure) fragile.push(group.name);
    for (const zone of health.criticalZones((id) => up.get(id)?.zone))
      (byZone.get(zone) ?? byZone.set(zone, []).get(zone))?.push(group.name);
  }
  const list = (names: readonly GroupId[]): string =>
    `${names.slice(0, 5).join(', ')}${names.length > 5 ? ` and ${names.length - 5} more` : ''}`;
  const notes = [...byZone].map(([zone, names]): PlacementNote => {
    const message = `Zone ${zone} holds so many voters that these groups have no quorum without it: ${list(names)}.`;
    return { kind: 'zone-majority', groups: names, message };
  });
  const message = `These groups tolerate no failure, because they have too few healthy voters: ${list(fragile)}.`;
  return fragile.length === 0 ? notes : [{ kind: 'no-fault-tolerance', groups: fragile, message }, ...notes];
}
