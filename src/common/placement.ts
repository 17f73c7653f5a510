import type { ClusterId, GroupId, Incarnation, NodeId } from '../raft/identity.ts';
import type { Index, Term } from '../raft/log/entry.ts';
import type { Configuration, ConfigurationId, Member } from '../raft/membership/configuration.ts';
import type { MembershipChange } from '../raft/membership/membership-change.ts';
import type { BootstrapMember } from '../raft/message.ts';
import type { ReplicaProblem } from './group-health.ts';

/** The admin operations of a `RaftHost`. All but `hosts.list` and `hosts.mark` concern the group that the call names. */
export interface HostOperations {
  /** Sends the host's copies as data, in lists of `CopyStatus`. */
  'hosts.list': { args: Record<string, never>; result: HostReport };
  /** Changes the host's drain marks. */
  'hosts.mark': { args: DrainChange; result: null };
  /** Opens the group as a joiner. The result is null if the host's factory declines the group, or the host is drained. */
  'hosts.place': { args: { seeds: readonly BootstrapMember[]; address: string }; result: Member | null };
  /** Changes the membership on the leader. The result is a committed configuration. */
  'hosts.change': { args: { change: MembershipChange; expected: ConfigurationId }; result: Configuration };
  /** Deletes the host's copy. The result says why it was kept, and is null if it is gone. */
  'hosts.delete': { args: Omit<CopyDeletion, 'group' | 'clusterId'>; result: string | null };
  /** The ordinary operation on a group. */
  transferLeadership: { args: { to: NodeId | null }; result: { id: NodeId } };
}

/** A host's report on itself. */
export interface HostReport {
  readonly id: NodeId;
  /** Whether the host has a `groups` factory. */
  readonly acceptsGroups: boolean;
  readonly zone?: string;
  /** `stops` has a token for each plain drain since the host started. `isRetiring` survives a restart. */
  readonly marks: { readonly stops: readonly string[]; readonly isRetiring: boolean };
  /** The voters of the groups that have moved away since the host last started or received a group. */
  readonly successors?: readonly NodeId[];
  /** The host's first initial group, and the ids of clusters that have left it. They relate it to other hosts. */
  readonly origins?: readonly string[];
}

export const drainActions = ['stop', 'withdraw', 'retire', 'release'] as const;

/** `stop` adds a token and `withdraw` removes it. `retire` sets the durable mark, and `release` removes all marks. */
export interface DrainChange {
  readonly action: (typeof drainActions)[number];
  readonly token?: string;
}

/** A host's report on its copy of a group. A copy is a replica's data, whether or not it is a member. */
export interface CopyStatus {
  readonly group: GroupId;
  readonly incarnation: Incarnation;
  /** Null until the copy has bootstrapped or joined a cluster. */
  readonly clusterId: ClusterId | null;
  /** The state of the running replica, or null if the copy is only stored. */
  readonly replica: {
    readonly term: Term;
    readonly isLeader: boolean;
    /** The latest configuration in the replica's log. */
    readonly configuration: Configuration;
    /** Whether the replica knows that this configuration is committed. */
    readonly isCommitted: boolean;
    /** Whether the replica is carrying out a membership change as the leader. */
    readonly isChanging: boolean;
    /** Absent if the replica has no problem, or its host runs a release that does not report problems. */
    readonly problem?: ReplicaProblem;
    /** The peers that have answered this leader within the last few seconds. */
    readonly inContact?: readonly NodeId[];
  } | null;
}

/** A request to delete a host's copy of a group, with the proof that the host was removed from it. */
export interface CopyDeletion {
  readonly group: GroupId;
  readonly incarnation: Incarnation;
  readonly clusterId: ClusterId;
  /** A committed configuration of that cluster that does not list the host. */
  readonly committed: Configuration;
}

/** Returns the log index of a configuration's entry, or 0 for the empty configuration. */
export function indexOfConfiguration({ id }: Configuration): Index {
  return Number.parseInt(id, 10);
}
