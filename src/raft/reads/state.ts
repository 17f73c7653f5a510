import type { ReplicaId, RequestId } from '../identity.ts';
import type { Index, Term } from '../log/entry.ts';

/** The core's state for pending linearizable reads, and for bounding the staleness of local reads. */

/** The most heartbeat rounds that reads keep in flight, and the most ReadIndex requests in flight per member. */
export const READ_WINDOW = 8;

/** A linearizable read that has not been granted yet; see read-index.ts. */
export interface PendingRead {
  readonly readId: RequestId;
  /**
   * The replica that requested the read, or null for a local read. Only a leader holds reads of other
   * replicas.
   */
  readonly asker: ReplicaId | null;
  readonly lease: boolean;
  /**
   * The first heartbeat round sent after the read was requested, which a quorum must acknowledge. Null unless
   * this replica is the leader.
   */
  round: number | null;
  /** The time at which a local read was requested, in the form of `stampNow`. Null for another replica's read. */
  readonly stamp: number | null;
}

/** The latest ReadIndexRequest that a follower or learner has in flight to the leader. */
export interface InflightReadIndex {
  readonly readId: RequestId;
  /** The sequence numbers of the earlier requests in flight. They are never resent, because this one covers them. */
  earlier: number[];
  readonly term: Term;
  /** The time at which the ReadIndex request was last sent to the leader. */
  askedAt: number;
  /**
   * Whether the leader's response to the ReadIndex request is overdue, so that the request should be resent.
   */
  overdue: boolean;
}

/**
 * The evidence of how recently the local state machine was up to date, which bounds the staleness of local
 * reads; see freshness.ts.
 */
export interface Freshness {
  /**
   * The latest freshness proof (a log index that was current at a known time) whose index the state machine
   * has applied. It determines the staleness bound. Null if there is none.
   */
  proven: FreshAsOf | null;
  /**
   * A freshness proof (a log index that was current at a known time) that cannot bound staleness yet, because
   * the state machine has not applied its index. Null if there is none.
   */
  applying: FreshAsOf | null;
  /** A freshness proof whose index was not committed locally when it arrived, or null. See keeping-up.ts. */
  replicating: FreshAsOf | null;
  /** The latest period throughout which the local log was proven to be current, or null. See keeping-up.ts. */
  replicated: { readonly from: number; readonly to: number } | null;
  /**
   * The time of the last clock anomaly, or null if there was none. Timestamps from this time or earlier
   * cannot be used to bound the staleness of reads. That includes timestamps from exactly this time, because
   * the core's time does not advance across a backward clock step, so such a timestamp may predate the step.
   */
  anomalyAt: number | null;
  /**
   * The total time that the monotonic clock was stopped while the machine was suspended. It is added to the
   * timestamps in heartbeat responses, so that staleness bounds include it.
   */
  sleptMs: number;
}

/**
 * A freshness proof: the log up to `index` includes every entry that any replica knew to be committed at
 * local time `at`.
 */
export interface FreshAsOf {
  readonly at: number;
  readonly index: Index;
}

export const noFreshness: Freshness = {
  proven: null,
  applying: null,
  replicating: null,
  replicated: null,
  anomalyAt: null,
  sleptMs: 0,
};
