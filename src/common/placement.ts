import type { ClusterId, GroupId, Incarnation } from '../raft/identity.ts';
import type { Index, Term } from '../raft/log/entry.ts';
import type { Configuration } from '../raft/membership/configuration.ts';

/** What a host reports about its copy of a group. A copy is a replica's data, whether or not it is a member. */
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
