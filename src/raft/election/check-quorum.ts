import type { Context } from '../context.ts';
import { type MemberId, sameMember } from '../identity.ts';
import { revertJointToOldVoters } from '../membership/active-change.ts';
import { currentConfiguration } from '../membership/membership.ts';
import { isQuorum } from '../membership/quorum.ts';
import { knownBoot } from '../replication/boots.ts';
import type { RaftState } from '../state.ts';
import { becomeFollower } from './roles.ts';

/**
 * Steps down because no quorum responded to heartbeats in time (CheckQuorum, dissertation 6.2).
 *
 * The timeout is `electionTimeoutMinMs`, measured from when the leader sent the last round that a quorum
 * confirmed. Each member of that quorum received the round after it was sent, and refuses to vote for
 * `electionTimeoutMinMs` after receiving it. Any election needs the vote of one of those members. So if
 * clocks run at the same rate, a leader behind a silent partition steps down before another can be elected.
 *
 * That order is not guaranteed. A member stops refusing when this leader is reported gone (failover.ts), so after
 * false reports two replicas can lead, in different terms, until this timeout. The older one can then commit
 * nothing and confirm no heartbeat round, because a quorum has left its term, and it has no lease. Code that must
 * know that no later leader exists therefore needs a new round or a lease, and not just the role of leader.
 */
export function onQuorumTimeout(context: Context): void {
  if (revertJointToOldVoters(context)) return;
  const { state } = context;
  const isAnsweredLate = isQuorum(currentConfiguration(state), (member) => isStillHeard(state, member));
  becomeFollower(context, state.hardState.term, 'no quorum acknowledged its heartbeats');
  // Links that deliver late can carry an election, but not a leader's traffic. This replica's timer starts before those
  // of its followers, so it would tend to win and to fail again. It lets their longest timeout pass first.
  if (isAnsweredLate && state.timers.election !== null)
    state.timers.election += state.options.electionTimeoutMaxMs;
}

/** After a cut, a member has been silent for nearly the whole timeout. Behind a long queue, its messages keep arriving. */
function isStillHeard(state: RaftState, member: MemberId): boolean {
  if (sameMember(member, state.self)) return true;
  const heardAt = knownBoot(state, member)?.heardAt ?? null;
  return heardAt !== null && 2 * (state.now - heardAt) < state.options.electionTimeoutMinMs;
}
