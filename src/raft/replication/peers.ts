import type { Context } from '../context.ts';
import { sameMember } from '../identity.ts';
import { isMember, members } from '../membership/configuration.ts';
import { currentConfiguration, selfIsSoleVoter } from '../membership/membership.ts';
import type { RaftState } from '../state.ts';
import { bootOf } from './boots.ts';
import { sendHeartbeats } from './heartbeats.ts';
import { newProgress, type Progress } from './progress.ts';

/**
 * Maintains the leader's list of peers: all other members of the current configuration and, for a limited
 * time, removed members. A removed member is sent the entry that removes it. If it never receives that entry
 * it does no harm, because its votes are no longer counted (dissertation 4.2.3).
 */

/**
 * Updates the leader's peer list to match the current configuration. Called on election and after each
 * configuration that the leader appends.
 */
export function syncPeersWithConfiguration(context: Context): void {
  const { state } = context;
  const configuration = currentConfiguration(state);
  const index = state.configurations.at(-1)?.index ?? 0;
  const wanted = members(configuration).filter((member) => !sameMember(member, state.self));
  const kept: Progress[] = wanted.map((member) => {
    const known = state.progress.find((progress) => sameMember(progress.member, member));
    if (known === undefined) return newProgress(member, bootOf(state, member), state.log.lastIndex + 1);
    known.member = member;
    known.departing = null;
    return known;
  });
  for (const progress of state.progress) {
    if (isMember(configuration, progress.member)) continue;
    progress.departing ??= {
      index,
      until: state.now + 4 * state.options.electionTimeoutMaxMs,
      toldRound: null,
    };
    kept.push(progress);
  }
  state.progress = kept;
  updateQuorumTimer(state);
  // A new peer counts as reachable only after it has acknowledged a heartbeat round, so send one immediately.
  const hasNewPeer = kept.some(({ answeredRound, departing }) => answeredRound === 0 && departing === null);
  if (hasNewPeer || (kept.length > 0 && state.timers.heartbeat === null)) sendHeartbeats(context);
}

/**
 * Starts or stops the CheckQuorum timer. A sole voter needs none. A leader that is no longer the sole voter
 * gets `electionTimeoutMinMs` to reach a quorum.
 */
export function updateQuorumTimer(state: RaftState): void {
  const { options, timers } = state;
  if (!options.checkQuorum || selfIsSoleVoter(state)) timers.quorum = null;
  else timers.quorum ??= state.now + options.electionTimeoutMinMs;
}
