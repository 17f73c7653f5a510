import type { RaftState } from '../state.ts';

/**
 * The backoff between the leadership transfers that a leader begins by itself. If all members have the same problem,
 * leadership would otherwise rotate endlessly. So after each such transfer a replica doubles the time that it waits before
 * the next one.
 */

/** The longest backoff, as a multiple of `electionTimeoutMaxMs`. */
const BACKOFF_MAX = 64;
/** The backoff is forgotten once this multiple of it has passed without a transfer. */
const BACKOFF_RESET_FACTOR = 16;

export function currentBackoffMs({ stall, now }: RaftState): number {
  const { transferredAt, patienceMs } = stall;
  return transferredAt !== null && now - transferredAt > BACKOFF_RESET_FACTOR * patienceMs ? 0 : patienceMs;
}

export function increaseBackoff(state: RaftState): void {
  const { stall, options, now } = state;
  stall.patienceMs = Math.min(
    Math.max(options.electionTimeoutMaxMs, 2 * currentBackoffMs(state)),
    BACKOFF_MAX * options.electionTimeoutMaxMs,
  );
  stall.transferredAt = now;
}
