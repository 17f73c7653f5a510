import { sameMember } from '../identity.ts';
import { currentConfiguration } from '../membership/membership.ts';
import { quorumValue } from '../membership/quorum.ts';
import { progressOf } from '../replication/progress.ts';
import type { RaftState } from '../state.ts';

/**
 * Returns whether the leader holds a lease, which means that no other leader can have been elected yet. It
 * may then serve reads without a heartbeat round (dissertation 6.4.1).
 *
 * A member that acknowledges a heartbeat gives a vote hold-off: it will not vote for another candidate for
 * `promiseMs` on its own clock. It honours the hold-off across a restart (start.ts) and a clock anomaly
 * (time.ts). The hold-off started after the heartbeat was *sent*, so on the leader's clock it lasts at least
 * until
 *
 *     sentAt + promiseMs * (1 - clockDriftMaxRatio)
 *
 * The lease lasts as long as the hold-offs of a quorum do. Any quorum that could elect a new leader overlaps
 * that quorum, and so contains a member that refuses to vote.
 *
 * Two events end the lease early:
 *
 * - A clock anomaly after which the leader cannot tell how much time has passed.
 * - Sending TimeoutNow, because voters ignore their hold-off for its recipient
 *   (election/leadership-transfer.ts). The message can be delayed indefinitely, so the leader has no lease
 *   for the rest of its term.
 */
export function holdsLease(state: RaftState): boolean {
  const { options, role, leaseForfeited, now } = state;
  if (role !== 'leader' || options.clockDriftMaxRatio === null || leaseForfeited) return false;
  const until = quorumValue(currentConfiguration(state), (member) => {
    // The leader's own promise not to vote never expires, because it votes for no other candidate as long as
    // it is leader.
    if (sameMember(member, state.self)) return Number.MAX_VALUE;
    return progressOf(state, member)?.promisedUntil ?? 0;
  });
  return now < until;
}

/**
 * Returns the time on the leader's clock until which a follower will not vote, given its response to the
 * heartbeat sent at `sentAt`. Returns null if leases are disabled.
 */
export function holdOffEnd({ options }: RaftState, sentAt: number, holdOffMs: number): number | null {
  const { clockDriftMaxRatio } = options;
  return clockDriftMaxRatio === null ? null : sentAt + holdOffMs * (1 - clockDriftMaxRatio);
}

/**
 * Ends the read lease after a clock anomaly, because the leader can no longer tell when the followers'
 * promises not to vote expire.
 */
export function dropLease(state: RaftState): void {
  for (const progress of state.progress) progress.promisedUntil = null;
}
