import type { Context } from '../context.ts';
import { revertJointToOldVoters } from '../membership/active-change.ts';
import { becomeFollower } from './roles.ts';

/**
 * Steps down because no quorum responded to heartbeats in time (CheckQuorum, dissertation 6.2).
 *
 * The timeout is `electionTimeoutMinMs`, measured from when the leader sent the last round that a quorum
 * confirmed. Each member of that quorum received the round after it was sent, and refuses to vote for
 * `electionTimeoutMinMs` after receiving it. Any election needs the vote of one of those members. So if
 * clocks run at the same rate, a partitioned leader steps down before another leader can be elected.
 */
export function onQuorumTimeout(context: Context): void {
  if (revertJointToOldVoters(context)) return;
  becomeFollower(context, context.state.hardState.term, 'no quorum acknowledged its heartbeats');
}
