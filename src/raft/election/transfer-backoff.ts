import type { NodeId } from '../identity.ts';
import type { RaftState } from '../state.ts';

/**
 * The backoff between the leadership transfers that a leader begins by itself. If all members have the same
 * problem, leadership would otherwise rotate endlessly. So after each such transfer a replica doubles the
 * time that it waits before the next one.
 */

/** The longest backoff, as a multiple of `electionTimeoutMaxMs`. */
const BACKOFF_MAX = 64;
/** The backoff is forgotten once this multiple of it has passed without a transfer. */
const BACKOFF_RESET_FACTOR = 16;

export function currentBackoffMs({ stall, now }: RaftState): number {
  const { transferredAt, patienceMs } = stall;
  return transferredAt !== null && now - transferredAt > BACKOFF_RESET_FACTOR * patienceMs ? 0 : patienceMs;
}

/**
 * Returns the backoff before a leader hands over to a member for its priority.
 *
 * If the leader has recently handed over to that member, and has since been elected without a transfer, then
 * the member has failed while it led. Each such failure costs the cluster an election timeout, so the member
 * gets the longest backoff at once. Doubling would be too slow, because the other members take turns at
 * succeeding it, and each has its own backoff.
 */
export function handBackWaitMs(state: RaftState, to: NodeId): number {
  const { fitness, hardState, stall, options, now } = state;
  const longestMs = BACKOFF_MAX * options.electionTimeoutMaxMs;
  const isRecent =
    stall.transferredAt !== null && now - stall.transferredAt <= BACKOFF_RESET_FACTOR * longestMs;
  const hasSucceeded = fitness.heir?.id === to && fitness.heir.term < hardState.term;
  const hasFailed = isRecent && hasSucceeded && fitness.transferredTerm !== hardState.term;
  return hasFailed ? longestMs : currentBackoffMs(state);
}

export function increaseBackoff(state: RaftState): void {
  const { stall, options, now } = state;
  stall.patienceMs = Math.min(
    Math.max(options.electionTimeoutMaxMs, 2 * currentBackoffMs(state)),
    BACKOFF_MAX * options.electionTimeoutMaxMs,
  );
  stall.transferredAt = now;
}
