import type { MemberId, NodeId, RequestId } from './identity.ts';
import type { Index, Term } from './log/entry.ts';
import type { Configuration } from './membership/configuration.ts';
import type { JoinOutcome } from './message.ts';

export type Role = 'follower' | 'pre-candidate' | 'candidate' | 'leader';

/** An event emitted by the Raft core, for logging, metrics and the fault-injection lab. */
export type RaftEvent =
  | { readonly kind: 'role-changed'; readonly term: Term; readonly role: Role; readonly reason: string }
  /** The known leader changed. `leader` is null if no leader is known. */
  | { readonly kind: 'leader-changed'; readonly term: Term; readonly leader: NodeId | null }
  | { readonly kind: 'commit-advanced'; readonly term: Term; readonly commitIndex: Index }
  | { readonly kind: 'log-truncated'; readonly term: Term; readonly from: Index }
  | { readonly kind: 'message-dropped'; readonly from: NodeId; readonly reason: DropReason }
  | { readonly kind: 'clock-anomaly'; readonly anomaly: ClockAnomaly; readonly byMs: number }
  /**
   * A different configuration took effect on this replica: it was appended, restored by a log truncation
   * (`rolledBack`), or loaded from a snapshot.
   */
  | {
      readonly kind: 'configuration-changed';
      readonly index: Index;
      readonly configuration: Configuration;
      readonly rolledBack: boolean;
    }
  /** A membership change run by this leader made progress. */
  | {
      readonly kind: 'membership-progress';
      readonly changeId: RequestId;
      readonly progress: MembershipProgress;
    }
  /**
   * A membership change ended. `superseded` means that this replica is no longer the leader, and the next
   * leader may complete the change or drop it.
   */
  | {
      readonly kind: 'membership-ended';
      readonly changeId: RequestId;
      readonly outcome: 'completed' | 'aborted' | 'superseded';
      readonly reason: string;
    }
  /**
   * A node asked to join the cluster, and the event's `answer` field holds the reply. Emitted again for the
   * same node only if the reply changes.
   */
  | {
      readonly kind: 'newcomer';
      readonly member: MemberId;
      readonly address: string;
      readonly answer: JoinOutcome;
    }
  /** This replica was a member, and a committed configuration no longer lists it. */
  | { readonly kind: 'removed'; readonly configuration: Configuration }
  | {
      readonly kind: 'snapshot-transfer';
      readonly peer: NodeId;
      readonly index: Index;
      readonly phase: 'begun' | 'resumed' | 'restarted' | 'completed' | 'failed';
    }
  /** A snapshot from the leader replaced the local log, or a prefix of it. */
  | { readonly kind: 'snapshot-installed'; readonly index: Index; readonly term: Term }
  /** The log was compacted and now begins after `index`. */
  | { readonly kind: 'log-compacted'; readonly index: Index }
  /** The leader started a leadership transfer to `to`, and accepts no proposals until the transfer ends. */
  | {
      readonly kind: 'leadership-transfer-begun';
      readonly leadershipTransferId: RequestId;
      readonly to: NodeId;
      readonly reason: string;
    }
  /**
   * A leadership transfer ended. `stepped-down` means that this replica is no longer the leader;
   * `leader-changed` reports the next one.
   */
  | {
      readonly kind: 'leadership-transfer-ended';
      readonly leadershipTransferId: RequestId;
      readonly to: NodeId;
      readonly outcome: 'stepped-down' | 'timed-out' | 'not-a-voter-any-more';
    }
  /**
   * The leader tried to transfer leadership because its storage or state machine is stalled or its disk is
   * nearly full (`stalled` says which), but found no healthy peer to take over. It remains leader.
   */
  | { readonly kind: 'no-transfer-target'; readonly stalled: Impairment }
  /** Peers supplied the entries that the disk had lost, and the log is complete up to `to` again. */
  | { readonly kind: 'log-repaired'; readonly from: Index; readonly to: Index }
  /**
   * No peer can supply the entries after `lastIndex` that this replica's disk lost, so the rest of its log is
   * replaced by replication from the leader.
   */
  | { readonly kind: 'repair-abandoned'; readonly lastIndex: Index }
  /**
   * A damaged log is intact again: every acknowledged entry was restored or replaced by committed entries.
   * The replica may become leader again.
   */
  | { readonly kind: 'log-whole'; readonly lastIndex: Index };

/** The current phase of a membership change. */
export type MembershipProgress =
  /** The new members are replicating as learners. `behind` is the number of entries that each one lacks. */
  | {
      readonly phase: 'catching-up';
      readonly members: readonly {
        readonly id: NodeId;
        readonly behind: number;
        readonly caughtUp: boolean;
      }[];
    }
  /**
   * The joint configuration has been appended, so every decision needs a majority of both the old and the new
   * voters.
   */
  | { readonly phase: 'joint'; readonly index: Index }
  /** The new configuration has been appended but is not committed yet. */
  | { readonly phase: 'leaving-joint'; readonly index: Index }
  /**
   * The membership change is being aborted: the old configuration has been appended again but is not
   * committed yet.
   */
  | { readonly phase: 'aborting'; readonly index: Index };

export type DropReason =
  | 'wrong-cluster'
  | 'wrong-group'
  | 'not-for-this-incarnation'
  | 'stale-boot'
  | 'stale-term'
  | 'not-a-voter'
  | 'not-a-member'
  | 'unexpected-in-role'
  | 'promised-to-leader'
  | 'not-fit-to-lead'
  /**
   * Some or all entries of an AppendEntries were dropped because too many bytes are already waiting to be
   * written.
   */
  | 'disk-backlog'
  /**
   * A snapshot chunk, or some or all entries of an AppendEntries, were dropped because the local disk is
   * nearly full.
   */
  | 'disk-nearly-full'
  /**
   * An AppendEntries was dropped because this replica is still fetching missing entries in the middle of its
   * log.
   */
  | 'repairing'
  | 'malformed';

/** The part of a replica that has stopped making progress while the process keeps running. */
export type Stalled = 'storage' | 'state-machine';

/** The reason why a leader should transfer leadership. `disk-space` means that its disk is nearly full. */
export type Impairment = Stalled | 'disk-space' | 'divergence';

export type ClockAnomaly = 'backward' | 'gap' | 'wall-divergence';
