import { isVoteDurable } from '../log/durability-rules.ts';
import type { RaftState } from '../state.ts';
import type { VoteWait } from './state.ts';

/**
 * Elections on slow disks. An election needs two writes in sequence: the candidate stores its vote, and then each voter
 * stores its own. If those outlast the election timeout, every term is abandoned just before its votes arrive, and the
 * cluster has no leader for as long as the disks stay slow (the timing requirement of paper 5.6 is not met). Two rules
 * give such an election extra time:
 *
 * 1. The time spent storing a term or a vote does not count. The replica begins no election meanwhile, because that would
 *    abandon the current term for one that needs the same slow write. A candidate then allows its voters as long again.
 * 2. After two terms without a leader, the timeout doubles with each term, up to eight times its length. This covers
 *    voters whose disks are slower than the candidate's, which the candidate cannot measure.
 *
 * Neither rule is enough alone. With only the first, a fast candidate keeps abandoning the term of a slow voter. With
 * only the second, many terms fail first.
 *
 * Safety does not depend on any of this. The rules only delay the start of the next election, which may begin at any time
 * or never (paper 5.6), and a repeated vote request is a duplicate that the network could have made as well. They shorten
 * no hold-off, so leases are not affected. Nothing here is stored, and a restart begins without it.
 *
 * The extra time is given once for each term, and ends as soon as a leader is known. A replica that was partitioned or
 * away counts one term when it returns, however many it has missed, and so keeps the ordinary timeout. Failed pre-votes
 * begin no term, and do not count.
 */

/** Split votes make one or two terms fail now and then, even on fast disks. */
const FAILED_TERMS_TOLERATED = 2;
const DOUBLINGS_MAX = 3;
/** A disk that has hung once says little about the next write, so its time counts for at most this many longest timeouts. */
const STORING_TIMEOUTS_MAX = 2;

export const noVoteWait: Readonly<VoteWait> = { terms: 0, storingSince: null, extraMs: 0 };

export function onTermEntered(state: RaftState): void {
  const { options, voteWait } = state;
  voteWait.terms = Math.min(voteWait.terms + 1, FAILED_TERMS_TOLERATED + DOUBLINGS_MAX);
  const factor = 2 ** Math.max(0, voteWait.terms - FAILED_TERMS_TOLERATED);
  voteWait.extraMs = ((factor - 1) * (options.electionTimeoutMinMs + options.electionTimeoutMaxMs)) / 2;
  onStoringVote(state);
}

export function onLeaderKnown(state: RaftState): void {
  state.voteWait = { ...noVoteWait };
}

/** Call it when the term or the vote has changed in memory. Once the term has a leader, no election waits for them. */
export function onStoringVote({ now, leader, voteWait }: RaftState): void {
  if (leader === null) voteWait.storingSince ??= now;
}

/**
 * A candidate with a stale log gets no extra time from this replica, just as it does not restart the election timer (paper
 * 5.2). Without PreVote, it could otherwise renew that time with each of its terms, and the replicas that can win would
 * never campaign. A replica that has voted in this term still waits for the candidate that it chose.
 */
export function onCandidateRefused(state: RaftState): void {
  if (state.hardState.votedFor === null) state.voteWait = { ...noVoteWait, terms: state.voteWait.terms };
}

export function isStoringVote({ voteWait }: RaftState): boolean {
  return voteWait.storingSince !== null;
}

/** Adds the time that the term and the vote took to store, if both have become durable. */
export function countStoringTime(state: RaftState): void {
  const { now, options, voteWait, hardState, durable } = state;
  const isStored =
    hardState.votedFor === null ? durable.hardState.term === hardState.term : isVoteDurable(state);
  if (voteWait.storingSince === null || !isStored) return;
  const tookMs = now - voteWait.storingSince;
  voteWait.storingSince = null;
  // An election timeout lasts for several heartbeat intervals, so it has room for writes that take less than half of one.
  if (2 * tookMs < options.heartbeatIntervalMs) return;
  const countedMs = Math.min(tookMs, STORING_TIMEOUTS_MAX * options.electionTimeoutMaxMs);
  voteWait.extraMs += state.role === 'candidate' ? 2 * countedMs : countedMs;
}

/**
 * Restarts the election timer with the next part of the extra time, or returns false if none is left. The parts are no
 * longer than a timeout, so that a candidate can repeat its requests as often as it would have begun a new term.
 */
export function waitLonger(state: RaftState): boolean {
  const { voteWait } = state;
  if (voteWait.extraMs === 0) return false;
  const waitMs = Math.min(voteWait.extraMs, state.options.electionTimeoutMinMs);
  voteWait.extraMs -= waitMs;
  state.timers.election = state.now + waitMs;
  return true;
}

/** Gives up the extra time of the current term. */
export function endVoteWait({ voteWait }: RaftState): void {
  voteWait.extraMs = 0;
}
