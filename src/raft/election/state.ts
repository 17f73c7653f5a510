import type { MemberId, NodeId, ReplicaId, RequestId } from '../identity.ts';
import type { Index, Term } from '../log/entry.ts';

/**
 * The Raft core's state for elections and leadership transfers, and for the stalls and differences in fitness that trigger a
 * transfer.
 */

/**
 * A leadership transfer in progress, during which the leader accepts no proposals; see
 * leadership-transfer.ts.
 */
export interface OngoingLeadershipTransfer {
  readonly leadershipTransferId: RequestId;
  readonly to: MemberId;
  /**
   * Whether the leader steps down as soon as it has sent TimeoutNow to the transfer target. Set when the
   * reason for the transfer is the leader's own stalled storage or state machine, or its nearly full disk.
   */
  readonly thenStepDown: boolean;
  /** Whether the leader has sent TimeoutNow to the target of this leadership transfer. */
  sent: boolean;
}

/** The extra time that a replica gives an election; see slow-votes.ts. */
export interface VoteWait {
  /** The number of terms that the replica has entered since it last knew a leader, up to a limit. */
  terms: number;
  /** Since when the term or the vote has been waiting for the disk, or null if both are durable or a leader is known. */
  storingSince: number | null;
  /** How much longer the replica waits once its election timer has expired. */
  extraMs: number;
  /** Whether the election timer of this term has expired, so that only extra time is left. */
  isOverdue: boolean;
  /** Whether another replica has voted for this one since it last knew a leader. */
  wasSupported: boolean;
  /** How long the last two writes of a term or a vote took, the latest first. A fast write counts as 0. */
  storedMs: readonly [number, number];
}

/** Records which parts of this replica have stopped making progress; see stall.ts. */
export interface StallState {
  /** A storage write has been pending for too long. */
  storageStalled: boolean;
  /** The state machine has been applying one command for too long. */
  stateMachineStalled: boolean;
  /** The state machine has diverged from the majority's, and the replica has stopped serving. */
  isolated: boolean;
  /** The members that are expected to be isolated, and would therefore ignore a leadership transfer. */
  isolatedMembers: readonly NodeId[];
  /** The free disk space is below the configured reserve. */
  diskNearlyFull: boolean;
  /**
   * The bytes of entries that may still be accepted while the disk is nearly full; see
   * replication/disk-space.ts.
   */
  spareBytes: number;
  /**
   * How long a leader waits before it begins another transfer by itself; see transfer-backoff.ts.
   */
  patienceMs: number;
  transferredAt: number | null;
  /**
   * Whether the leader has already reported, during the current stall, that no peer can take over leadership
   * (the `no-transfer-target` event).
   */
  told: boolean;
}

export const noStall: StallState = {
  storageStalled: false,
  stateMachineStalled: false,
  isolated: false,
  isolatedMembers: [],
  diskNearlyFull: false,
  spareBytes: 0,
  patienceMs: 0,
  transferredAt: null,
  told: false,
};

/** How promptly a member would answer as the leader. Higher is better. The numbers are sent to peers. */
export const Grade = {
  /** The member is stalled, is restoring a snapshot, or may not campaign. It ignores TimeoutNow. */
  unable: 0,
  /** The member has a `Handicap`. */
  handicapped: 1,
  sound: 2,
} as const;
export type Grade = (typeof Grade)[keyof typeof Grade];

/**
 * A condition under which a leader works, but refuses or delays calls that another member could serve.
 *
 * - `apply-backlog`: the state machine needs more than about an election timeout to catch up with the log.
 * - `state-space`: the state machine's own files have almost no room to grow, although a quorum's have.
 */
export type Handicap = 'apply-backlog' | 'state-space';

/** How well a member would lead; see fitness.ts. */
export interface Fitness {
  readonly grade: Grade;
  /** From 0 to 100, like `electionPriority`. */
  readonly priority: number;
}

/** What a follower reports to its leader. */
export interface FitnessReport extends Fitness {
  /** Whether committed entries have been waiting for its state machine for most of the time. A leader reports whether many are waiting. */
  readonly isBusy: boolean;
  /** Whether a quorum has recently answered the follower itself. Without one, its campaign would only depose the leader. */
  readonly reachesQuorum: boolean;
}

export interface ReportedFitness {
  readonly from: ReplicaId;
  readonly report: FitnessReport;
  /** The leader's time and commit index when the report arrived. */
  readonly at: number;
  readonly commitIndex: Index;
  /** The time since which all of the peer's reports have been clearly fitter than the leader, or null if this one is not. */
  readonly fitterSince: number | null;
}

export interface FitnessState {
  handicaps: readonly Handicap[];
  /** The latest report of each peer. The list is cleared when this replica is elected, and when its disk becomes nearly full. */
  peers: readonly ReportedFitness[];
  /** The latest term in which this replica was the target of a transfer, or 0. */
  transferredTerm: Term;
  /**
   * The latest term for which a leader has announced that it chose this replica by itself, or 0. Any other transfer counts
   * as an operator's choice, because the announcement can be lost.
   */
  inheritedTerm: Term;
  /** The latest term in which this replica, as the leader, was itself named in `transferLeadership`, or 0. */
  confirmedTerm: Term;
  /** The term after the one in which this replica was last asked to give up its leadership, or null. */
  yieldedTerm: Term | null;
  /** The target of this replica's latest transfer, if the replica chose it by itself. The embedder announces that. */
  heir: { readonly id: NodeId; readonly term: Term } | null;
}

export const noFitness: FitnessState = {
  handicaps: [],
  peers: [],
  transferredTerm: 0,
  inheritedTerm: 0,
  confirmedTerm: 0,
  yieldedTerm: null,
  heir: null,
};
