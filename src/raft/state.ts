import type { HardState } from './effect.ts';
import type { FitnessState, OngoingLeadershipTransfer, StallState, VoteWait } from './election/state.ts';
import type { DropReason, Role } from './event.ts';
import type { ClusterId, GroupId, MemberId, ReplicaId, RequestId } from './identity.ts';
import type { Index, Position } from './log/entry.ts';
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
  /** Whether the process is blocking itself on purpose, so that even a short pause extends the timeouts. */
  expectsPauses: boolean;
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
  /**
   * The committed position that the storage held when the core started, or null if it held none. A damaged
   * log may lack that entry; see log/committed-position.ts.
   */
  readonly recoveredCommit: Position | null;
  /** The index of the last entry that the state machine has applied. */
  appliedIndex: Index;
  /**
   * The index of the last entry that the state machine has been asked to apply; `appliedIndex <=
   * applyingIndex <= commitIndex`.
   */
  applyingIndex: Index;

  /**
   * The latest durable snapshot, taken locally or received, or null if there is none. Its index is never
   * below the log's compaction point.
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
  /** The writes that were submitted to the storage and are not yet durable, oldest first. */
  writes: OutstandingWrite[];
  /**
   * The total bytes of entries submitted to the storage since the core started. `persistedBytes` is the part
   * that is durable; see log/backlog.ts.
   */
  issuedBytes: number;
  persistedBytes: number;
  /**
   * The changes to the log and hard state that have not been submitted to the storage yet, or null if there
   * are none.
   */
  unissued: UnissuedWrite | null;
  /** The sequence number of the last request id issued since this replica started. */
  lastSequence: number;

  /**
   * The time before which the replica does not vote, grant pre-votes or campaign. It is set at startup and
   * after a clock anomaly, because the replica may have promised a leader not to vote and can no longer tell
   * when that promise expires.
   */
  silentUntil: number;
  /**
   * The current extra delay before this replica campaigns, in milliseconds, which gives other replicas a head
   * start.
   */
  headStartMs: number;
  /** The time of the last contact with a leader, or null if there has been none or that leader was reported gone. */
  leaderHeardAt: number | null;
  /** The time of this replica's turn to campaign in a fast failover, or null if it is not taking part in one. */
  failoverTurnAt: number | null;
  /** The extra time for an election on slow disks. */
  voteWait: VoteWait;

  /**
   * Whether the disk had lost entries that this replica may have acknowledged, at the time the core started.
   * It stays true after those entries have been recovered.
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

  /** The vote or pre-vote responses received in the current campaign, at most one per member. */
  votes: { readonly member: MemberId; readonly granted: boolean }[];
  /**
   * The responses that this replica has yet to send to a candidate or leader. They are sent once the state
   * they report is durable.
   */
  owed: PendingResponses;
  /** The leader's replication progress for each peer. Empty on other replicas. */
  progress: Progress[];
  /**
   * The leader's recent heartbeat rounds and their send times, with consecutive round numbers. The list is
   * cleared after a clock anomaly that makes those times unreliable.
   */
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
  /** The latest ReadIndexRequest that a follower or learner has in flight for its local reads, or null. */
  asked: InflightReadIndex | null;
  /**
   * The evidence of how recently the state machine was up to date, which bounds the staleness of local reads.
   */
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
  /** What else decides which member should lead; see election/fitness.ts. */
  fitness: FitnessState;
  /** Whether the group is idle and has stopped its heartbeats and election timers (quiescence.ts). */
  rests: boolean;
  /**
   * The time at which the replica last restarted its timers after stopping them while idle (quiescence), or
   * null if it never has.
   */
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
  /**
   * The log index up to which entries are durable once this write completes. It is lowered if the log is
   * truncated while the write is pending.
   */
  endIndex: Index;
  readonly hardState: HardState | null;
  /**
   * The total bytes of entries submitted to the storage, up to and including this write. It becomes
   * `RaftState.persistedBytes` when the write completes.
   */
  readonly issuedBytes: number;
}

export interface UnissuedWrite {
  hardState: boolean;
  cutFrom: Index | null;
  /**
   * The first log index that the next storage write appends; that write also includes all later entries. Null
   * if there are no entries to append.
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
   * The acknowledgements that this follower has sent, and still has to send, to the current term's leader.
   * Null until a message from that leader has arrived.
   */
  acknowledgement: {
    readonly leader: ReplicaId;
    /** The highest matchIndex sent to the leader so far. */
    saidMatchIndex: Index;
    /**
     * The latest heartbeat round that this follower has received and not yet acknowledged, or 0 if there is
     * none.
     */
    round: number;
    /**
     * Whether this follower has accepted an AppendEntries and has not yet acknowledged all of its entries as
     * durable.
     */
    appendOwed: boolean;
  } | null;
}
