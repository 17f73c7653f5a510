import type { LeaderAddress } from '../../common/errors.ts';
import type { Member } from '../../raft/membership/configuration.ts';
import { currentConfiguration } from '../../raft/membership/membership.ts';
import type { RaftState } from '../../raft/state.ts';

/**
 * Returns the leader's id, address and metadata from the configuration, or null if no leader is known or it
 * is not listed.
 */
export function leaderOf(state: RaftState): LeaderAddress | null {
  const { leader } = state;
  if (leader === null) return null;
  return addressOf(state, (m) => m.id === leader.id && m.incarnation === leader.incarnation);
}

/** Returns the id, address and metadata of the first member that matches, or null if none does. */
export function addressOf(state: RaftState, matches: (member: Member) => boolean): LeaderAddress | null {
  const { voters, outgoing, learners } = currentConfiguration(state);
  const member = [...voters, ...outgoing, ...learners].find(matches);
  if (member === undefined) return null;
  const { id, address, metadata } = member;
  return { id, address, ...(metadata === undefined ? {} : { metadata }) };
}
