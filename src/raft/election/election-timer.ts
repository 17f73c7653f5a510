import type { Context } from '../context.ts';
import { canLeadAlone, mayCampaign, selfIsSoleVoter } from '../membership/membership.ts';
import type { RaftOptions } from '../options.ts';
import type { RaftState } from '../state.ts';
import { gradeOf } from './fitness.ts';
import { Grade } from './state.ts';

/**
 * Restarts the election timer with a new random timeout (paper 5.2: equal timeouts cause repeated split
 * votes).
 *
 * A replica that may not campaign runs the timer only while it follows a leader. A sole voter has no leader
 * to wait for: it campaigns immediately, and then waits only for its own disk, however slow that is.
 */
export function armElectionTimer(context: Context): void {
  const { state, random } = context;
  const { electionTimeoutMinMs, electionTimeoutMaxMs } = state.options;
  if (state.role === 'leader' || state.rests) state.timers.election = null;
  else if (!mayCampaign(state)) {
    // A replica that may not campaign must still notice when its leader is gone, because it redirects clients
    // to that leader and may have to ask to rejoin the cluster.
    state.timers.election = state.leader === null ? null : state.now + electionTimeoutMaxMs;
  } else if (selfIsSoleVoter(state) && state.role !== 'follower') state.timers.election = null;
  else if (canLeadAlone(state)) state.timers.election = state.now;
  else {
    const waitMs = random.integer(electionTimeoutMinMs, electionTimeoutMaxMs);
    state.timers.election = state.now + waitMs + currentHeadStartMs(state);
  }
}

/**
 * Returns the extra delay before this replica campaigns, which follows from its fitness (fitness.ts). A replica
 * that is not sound always uses the maximum delay, so that it leads only if no other replica can.
 */
export function currentHeadStartMs(state: RaftState): number {
  return gradeOf(state) === Grade.sound ? state.headStartMs : state.options.electionTimeoutMaxMs;
}

/**
 * Returns the initial extra delay before a replica with a low `electionPriority` campaigns, which gives
 * preferred replicas a head start. The delay affects only the timing of an election, so it cannot affect
 * safety. It halves after every election timeout, so preferred replicas that are down cannot delay an
 * election for long: the delays add up to less than twice `electionTimeoutMaxMs`.
 */
export function fullHeadStartMs({ electionPriority, electionTimeoutMaxMs }: RaftOptions): number {
  return Math.floor((electionTimeoutMaxMs * (100 - electionPriority)) / 100);
}

export function halveHeadStart(state: RaftState): void {
  state.headStartMs = Math.floor(state.headStartMs / 2);
}
