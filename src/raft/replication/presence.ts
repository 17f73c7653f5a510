import type { MemberId } from '../identity.ts';
import { sameMember } from '../identity.ts';
import type { RaftState } from '../state.ts';
import { knownBoot } from './boots.ts';
import { progressOf } from './progress.ts';

/**
 * The leader's failure detector. It has two tests, and a member can fail both when its status is unknown, for
 * example right after an election, a pause or a clock jump.
 *
 * - Use `isInContact` before relying on a member. A message that has just arrived is not enough evidence: it
 *   may have waited in a socket while this process was paused, and its sender may have died since. A response
 *   to a heartbeat round proves that the member was alive after that round was sent.
 * - Use `isSilent` before giving up on a member. Any message from it restarts the period of silence, and time
 *   during which this leader was not listening does not count.
 */

/**
 * Returns whether the member has acknowledged a heartbeat round that was sent within the last
 * `electionTimeoutMinMs`.
 */
export function isInContact(state: RaftState, member: MemberId): boolean {
  if (sameMember(member, state.self)) return true;
  const contactAt = progressOf(state, member)?.contactAt ?? null;
  return contactAt !== null && state.now - contactAt < state.options.electionTimeoutMinMs;
}

/**
 * Returns whether the member has not yet acknowledged a heartbeat round but recently sent another message,
 * such as a vote. That message may have been delayed, so use this only where a wrong guess merely costs a
 * short delay.
 */
export function hasRecentMessageOnly(state: RaftState, member: MemberId): boolean {
  if (progressOf(state, member)?.contactAt !== null) return false;
  const heardAt = knownBoot(state, member)?.heardAt ?? null;
  return heardAt !== null && state.now - heardAt < state.options.electionTimeoutMinMs;
}

/** Returns whether the transport has reported the member as gone. The report is only a hint (election/failover.ts). */
export function isLost(state: RaftState, member: MemberId): boolean {
  return knownBoot(state, member)?.isLost === true;
}

/**
 * Returns whether this leader has listened for `electionTimeoutMinMs` in its current term without receiving a
 * message from the member.
 */
export function isSilent(state: RaftState, member: MemberId): boolean {
  const { leadingSince, now, options } = state;
  if (sameMember(member, state.self) || leadingSince === null) return false;
  const heardAt = knownBoot(state, member)?.heardAt ?? leadingSince;
  return now - Math.max(leadingSince, heardAt) >= options.electionTimeoutMinMs;
}
