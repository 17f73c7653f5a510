/**
 * The due time of each of the core's timers, or null if it is not set. The earliest one is `Raft.deadline`.
 */
export interface Timers {
  /**
   * When a follower or candidate starts an election. A replica that may not campaign clears its known leader
   * instead.
   */
  election: number | null;
  /** When a replica whose leader was reported gone next requests pre-votes (election/failover.ts). */
  failover: number | null;
  /** When the leader sends the next heartbeat round. */
  heartbeat: number | null;
  /** When the leader steps down, unless a quorum acknowledges a heartbeat round first. */
  quorum: number | null;
  /** When the leader aborts a membership change whose new members are making no progress. */
  membership: number | null;
  /** When the rate limit allows the leader to send the next snapshot chunk. */
  snapshotTransfer: number | null;
  /** When the leader abandons a leadership transfer. */
  leadershipTransfer: number | null;
  /** When a leader whose disk or state machine is stalled next tries to transfer leadership. */
  stall: number | null;
  /**
   * When the next node that asked to join is considered to have stopped asking, unless it sends another
   * request first.
   */
  newcomers: number | null;
}

export const noTimers: Timers = {
  election: null,
  failover: null,
  heartbeat: null,
  quorum: null,
  membership: null,
  snapshotTransfer: null,
  leadershipTransfer: null,
  stall: null,
  newcomers: null,
};

/** Returns the earliest due time, or null if no timer is set. */
export function earliest(timers: Timers): number | null {
  let due = timers.election;
  if (timers.failover !== null && (due === null || timers.failover < due)) due = timers.failover;
  if (timers.heartbeat !== null && (due === null || timers.heartbeat < due)) due = timers.heartbeat;
  if (timers.quorum !== null && (due === null || timers.quorum < due)) due = timers.quorum;
  if (timers.membership !== null && (due === null || timers.membership < due)) due = timers.membership;
  if (timers.snapshotTransfer !== null && (due === null || timers.snapshotTransfer < due))
    due = timers.snapshotTransfer;
  if (timers.leadershipTransfer !== null && (due === null || timers.leadershipTransfer < due))
    due = timers.leadershipTransfer;
  if (timers.stall !== null && (due === null || timers.stall < due)) due = timers.stall;
  if (timers.newcomers !== null && (due === null || timers.newcomers < due)) due = timers.newcomers;
  return due;
}
