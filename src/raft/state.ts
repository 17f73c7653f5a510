import type { HardState } from './effect.ts';
import type { OngoingLeadershipTransfer, StallState } from './election/state.ts';
import type { DropReason, Role } from './event.ts';
import type { ClusterId, GroupId, MemberId, ReplicaId, RequestId } from './identity.ts';
import type { Index } from './log/entry.ts';
import type { LogState } from './log/log.ts';
import type { SnapshotMeta } from './log/snapshot.ts';
import type { ActiveChange, ConfigurationAt, Newcomer } from './membership/state.ts';
import type { RaftOptions } from './options.ts';
import type { Freshness, InflightReadIndex, PendingRead } from './reads/state.ts';
import type { Progress } from './replication/progress.ts';
import type { KnownBoot, ReceivingSnapshot, SnapshotPacing } from './replication/state.ts';
import type { Timers } from './timers.ts';

/**
 * The complete state of one Raft core. It is plain data, so it can be cloned, hashed, printed and
 * model-checked.
 */
export interface RaftState {
  readonly self: ReplicaId;
  readonly group: GroupId;
  clusterId: ClusterId | null;
  readonly options: RaftOptions;

  /**
   * The core's time in milliseconds: the `now` of the latest input plus `clockOffsetMs`. It never decreases.
   */
  now: number;
  /**
   * The sum of all backward steps of the clock that supplies `now`. It is added to every reading, so that the
   * core's time never decreases.
   */
  clockOffsetMs: number;
  clockAnomalies: number;
  timers: Timers;

  /** The current term and vote in memory. Their durable values are in `durable`. */
  hardState: HardState;
  role: Role;
  leader: MemberId | null;
  log: LogState;
  /**
   * The configuration at the compaction point, followed by those in the log. The last one is in effect. The
   * list is never empty.
   */
  configurations: ConfigurationAt[];

  /**
   * The highest index known to be committed. It never decreases, and `appliedIndex <= commitIndex <=
   * log.lastIndex`. The exception is a reopened storage that lost entries that were applied but not durable:
   * the commit index then equals `appliedIndex` and is beyond the end of the log.
   */
  commitIndex: Index;
  /**
   * The index up to which the local log is known to contain the committed entries, so a conflict at or below
   * it is an invariant violation. `settledIndex <= commitIndex`.
   *
   * The two are equal except after a restart or a reopening of the storage. Entries applied before then are
   * committed, but the recovered log may still have older entries at those indexes.
   */
  settledIndex: Index;
  /** The index of the last entry that the state machine has applied. */
  appliedIndex: Index;
  /**
   * The index of the last entry issued to the state machine; `appliedIndex <= applyingIndex <= commitIndex`.
   */
  applyingIndex: Index;

  /**
   * The latest durable snapshot, taken locally or received, or null if there is none. It always reaches the
   * compaction point.
   */
  snapshot: SnapshotMeta | null;
  /**
   * The first index that the code embedding the core wants to keep in the log. Compaction may keep more; see
   * log/compaction.ts.
   */
  keepFrom: Index;
  /** The snapshot that this follower is receiving from a leader and has not installed yet, or null. */
  receiving: ReceivingSnapshot | null;
  /**
   * The snapshot from which the state machine is being restored, or null. Its index equals `applyingIndex`.
   */
  restoring: SnapshotMeta | null;

  /**
   * On a follower, the index up to which its log is known to match the current leader's, durable or not. On a
   * leader, its last index.
   */
  verifiedIndex: Index;
  durable: Durable;
  /** The writes that were issued and are not yet durable, oldest first. */
  writes: OutstandingWrite[];
  /**
   * The total bytes of entries issued in writes since the core started. `persistedBytes` is the durable part;
   * see log/backlog.ts.
   */
  issuedBytes: number;
  persistedBytes: number;
  /** The changes to include in the next write effect, or null if there is nothing to write. */
  unissued: UnissuedWrite | null;
  /** The sequence number of the last request id issued since this replica started. */
  lastSequence: number;

  /**
   * The time before which the replica does not vote, grant pre-votes or campaign. It is set at startup and
   * after a clock anomaly.
   */
  silentUntil: number;
  /**
   * The current extra delay before this replica campaigns, in milliseconds, which gives other replicas a head
   * start.
   */
  headStartMs: number;
  /** The time of the last contact with a leader, or null if there has been none. */
  leaderHeardAt: number | null;

  /**
   * Whether the core started with a log that lacked possibly acknowledged entries. It stays true after they
   * have been recovered.
   */
  readonly lostEntries: boolean;
  /**
   * Whether entries missing from the middle of the log are being fetched from peers. No new entries are
   * accepted meanwhile.
   */
  repairing: boolean;
  /**
   * The id of the pending ReadIndex request made by a replica whose disk lost a log tail of unknown length,
   * or null. The leader's response determines how far the log must be recovered; see replication/damage.ts.
   */
  endAsked: RequestId | null;

  /** The responses received in the current campaign, at most one per member. */
  votes: { readonly member: MemberId; readonly granted: boolean }[];
  /**
   * The responses that this replica has yet to send to a candidate or leader. They are sent once the state
   * they report is durable.
   */
  owed: PendingResponses;
  /** The leader's replication progress for each peer. Empty on other replicas. */
  progress: Progress[];
  /** The recent heartbeat rounds since the last clock anomaly, with consecutive numbers. */
  rounds: { readonly round: number; readonly sentAt: number }[];
  lastRound: number;
  /**
   * The send time of the latest heartbeat round that a quorum acknowledged, which proves leadership as of
   * that time. Null if this replica is not the leader, or has no such proof since its election or the last
   * clock anomaly.
   */
  quorumConfirmedAt: number | null;
  /** The index of the leader's no-op, the first entry of its term. It is 0 on other replicas. */
  termStartIndex: Index;
  /** The leader's rate limiter for sending snapshot chunks. */
  pacing: SnapshotPacing;
  /** The pending reads: local ones in id order and, on a leader, those requested by other replicas. */
  reads: PendingRead[];
  /** The ReadIndexRequest that a follower or learner has in flight for its local reads, or null. */
  asked: InflightReadIndex | null;
  /** The proofs that bound the staleness of the state machine. */
  freshness: Freshness;
  /** The leader's leadership transfer in progress, or null. */
  leadershipTransfer: OngoingLeadershipTransfer | null;
  /**
   * Whether the leader has sent TimeoutNow in this term. The message could arrive at any time, so the leader
   * can no longer use a lease.
   */
  leaseForfeited: boolean;
  /** Whether the previous leader requested the current campaign, as part of a leadership transfer. */
  campaignsByTransfer: boolean;
  /** Whether the storage or state machine is stalled, or the disk is nearly full. */
  stall: StallState;
  /** Whether the group is idle and has stopped its heartbeats and election timers (quiescence.ts). */
  rests: boolean;
  /** The time at which the replica last woke from quiescence, or null if it has never been quiescent. */
  wokeAt: number | null;
  /** The time at which this replica became leader, or null if it is not the leader. */
  leadingSince: number | null;
  /** The membership change that this leader is running, or null. */
  change: ActiveChange | null;
  /**
   * The nodes that recently asked to join, most recent last. Every replica keeps this list so that it can
   * report them to an operator.
   */
  newcomers: Newcomer[];
  /**
   * Whether a committed configuration has ever listed this replica. Being listed only as a learner that is
   * waiting to replace its old identity, after a disk wipe, does not count.
   */
  wasMember: boolean;
  /** Whether this replica, as leader, committed a configuration that removes it. */
  removed: boolean;
  /** The highest boot number (restart count) seen from each member. */
  boots: KnownBoot[];
  /** The number of dropped messages, by reason. */
  drops: Partial<Record<DropReason, number>>;
  /**
   * Whether a write has failed. The state of the disk is then unknown, so the core ignores all further input.
   */
  failed: boolean;
}

/** The log index and hard state that are guaranteed to survive a crash. */
export interface Durable {
  index: Index;
  hardState: HardState;
}

export interface OutstandingWrite {
  readonly writeId: RequestId;
  /** The index of the first entry that the write appends, or null if it appends none. */
  readonly appendFrom: Index | null;
  /** The durable index once this write completes. A later truncation lowers it. */
  endIndex: Index;
  readonly hardState: HardState | null;
  /**
   * The value of `RaftState.issuedBytes` after this write was issued. It becomes `persistedBytes` when the
   * write completes.
   */
  readonly issuedBytes: number;
}

export interface UnissuedWrite {
  hardState: boolean;
  cutFrom: Index | null;
  /**
   * The first index to append; the write covers it and all later entries. Null if there are no entries to
   * append.
   */
  appendFrom: Index | null;
}

export interface PendingResponses {
  /**
   * The candidate that this replica voted for in the current term and has yet to respond to. The response
   * waits until the vote is durable.
   */
  vote: { readonly candidate: ReplicaId } | null;
  /**
   * The state of the responses to the current term's leader, or null until a message from that leader has
   * arrived.
   */
  acknowledgement: {
    readonly leader: ReplicaId;
    /** The highest matchIndex sent to the leader so far. */
    saidMatchIndex: Index;
    /** The latest heartbeat round that has not been acknowledged yet, or 0 if there is none. */
    round: number;
    /** Whether an accepted append has not been fully acknowledged yet. */
    appendOwed: boolean;
  } | null;
}
