import { sameMember } from '../identity.ts';
import type { Index } from '../log/entry.ts';
import { currentConfiguration } from '../membership/membership.ts';
import { isQuorum } from '../membership/quorum.ts';
import type { RaftState } from '../state.ts';
import { isInContact, isSilent } from './presence.ts';
import { type Progress, progressOf } from './progress.ts';

/**
 * A replica whose disk is nearly full stops accepting entries, to leave space for essential writes: its term
 * and vote, the compaction point, and a snapshot that frees log entries. It still votes, responds to
 * heartbeats and keeps the entries it acknowledged. It reports the condition to the leader, which stops
 * sending it entries, and it campaigns only after an extra delay (election/election-timer.ts).
 *
 * A leader whose disk is nearly full transfers leadership if the peers that are in contact and report free
 * space form a quorum (election/stalled-leader.ts). Otherwise no other leader could commit anything either. It then remains leader so that
 * reads are still served, and refuses proposals, which is more informative than letting them time out.
 *
 * Replicas store the same data, so their disks tend to fill together, and a new leader may run out of space
 * right after the transfer. It must still commit the first entry of its term in order to serve reads. If no
 * quorum has space, a membership change may also be the only way to get one. So the leader sends nearly full
 * peers the log up to those entries, and they accept as many bytes as the embedder can spare from the
 * reserve.
 */

/**
 * Returns whether the leader and a quorum have enough disk space to commit new proposals, as far as the
 * leader knows.
 */
export function hasSpaceForProposals(state: RaftState): boolean {
  if (state.stall.diskNearlyFull) return false;
  return state.progress.every(({ nearlyFull }) => !nearlyFull) || quorumHasSpace(state);
}

function quorumHasSpace(state: RaftState): boolean {
  return isQuorum(currentConfiguration(state), (member) => {
    if (sameMember(member, state.self)) return !state.stall.diskNearlyFull;
    return progressOf(state, member)?.nearlyFull === false && !isSilent(state, member);
  });
}

/** Returns whether the other replicas that are in contact and report free disk space form a quorum. */
export function othersHaveSpace(state: RaftState): boolean {
  return isQuorum(currentConfiguration(state), (member) => {
    const progress = progressOf(state, member);
    return progress !== undefined && reportsFreeSpace(progress) && isInContact(state, member);
  });
}

export function reportsFreeSpace({ answeredRound, nearlyFull }: Progress): boolean {
  return answeredRound > 0 && !nearlyFull;
}

/**
 * Returns how many more bytes of entries a follower's disk space allows. The result is Infinity unless the
 * disk is nearly full.
 */
export function spareBytes({ stall }: RaftState): number {
  return stall.diskNearlyFull ? stall.spareBytes : Number.POSITIVE_INFINITY;
}

/**
 * Returns the last index that the leader sends to a peer whose disk is nearly full, or null if it sends no
 * entries. It sends entries only to commit its no-op, which reads depend on, or a configuration, which may
 * add members with free space.
 */
export function lastIndexForNearlyFull(state: RaftState): Index | null {
  const { commitIndex, termStartIndex } = state;
  if (commitIndex < termStartIndex) return termStartIndex;
  const latest = state.configurations[state.configurations.length - 1];
  return latest !== undefined && latest.index > commitIndex && !quorumHasSpace(state) ? latest.index : null;
}
