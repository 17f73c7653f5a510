import type { MemberId, ReplicaId, RequestId } from '../identity.ts';
import type { Index } from '../log/entry.ts';

/** The core's state for pending reads and freshness proofs. */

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
}

/** The ReadIndexRequest that a follower or learner has in flight to the leader. */
export interface InflightReadIndex {
  readonly readId: RequestId;
  readonly leader: MemberId;
  /** The time at which the request was last sent. */
  askedAt: number;
  /** Whether the response is overdue, so that the request should be resent. */
  overdue: boolean;
}

/** The proofs that bound the staleness of local reads; see freshness.ts. */
export interface Freshness {
  /** The latest proof whose index the state machine has applied, or null if there is none. */
  proven: FreshAsOf | null;
  /** A proof whose index the state machine has not applied yet, or null if there is none. */
  applying: FreshAsOf | null;
  /**
   * The time of the last clock anomaly, or null if there was none. Stamps from this time or earlier are
   * invalid. That includes stamps from exactly this time, because the core's time does not advance across a
   * backward clock step, so such a stamp may predate the step.
   */
  anomalyAt: number | null;
  /**
   * The total time that the monotonic clock was stopped while the machine was suspended. Stamps include this
   * time.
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

export const noFreshness: Freshness = { proven: null, applying: null, anomalyAt: null, sleptMs: 0 };
