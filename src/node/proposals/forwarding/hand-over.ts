import type { RaftOptions } from '../../../raft/options.ts';

/**
 * How long forwarded requests and their answers may still be in transit after a leader has handed over. A
 * follower forwards until it hears of the new term, so the last exchange ends about one round trip after the
 * election. The former leader stays open for this long, and its followers wait as long for its answers.
 */
export function inTransitMs({ heartbeatIntervalMs }: RaftOptions): number {
  return 2 * heartbeatIntervalMs;
}
