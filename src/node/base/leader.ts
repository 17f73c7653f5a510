import type { LeaderAddress } from '../../common/errors.ts';
import type { Configuration, Member } from '../../raft/membership/configuration.ts';
import type { RaftState } from '../../raft/state.ts';

export function latestConfiguration(state: RaftState): Configuration {
  const last = state.configurations.at(-1);
  if (last === undefined) throw new Error('the core has no configuration');
  return last.configuration;
}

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
  const { voters, outgoing, learners } = latestConfiguration(state);
  const member = [...voters, ...outgoing, ...learners].find(matches);
  if (member === undefined) return null;
  const { id, address, metadata } = member;
  return { id, address, ...(metadata === undefined ? {} : { metadata }) };
}
