import type { Context } from '../context.ts';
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
 *
 * Without PreVote, terms also fail on healthy disks, because the replicas of a partition each campaign alone. The second
 * rule must not delay the election after the healing. It then applies to a candidate, which keeps repeating its requests,
 * and only until a voter refuses it (see `onVoteRefused`). It applies to a voter only after a campaign of its own has failed
 * despite another replica's vote (see `onVoteReceived`).
 */

/** Split votes make one or two terms fail now and then, even on fast disks. */
const FAILED_TERMS_TOLERATED = 2;
const DOUBLINGS_MAX = 3;
/** A disk that has hung once says little about the next write, so its time counts for at most this many longest timeouts. */
const STORING_TIMEOUTS_MAX = 2;

/** Rivals on slow disks spread their next campaigns over this many writes of a vote. */
const SPREAD_WRITES = 6;

export const noVoteWait: Readonly<VoteWait> = {
  terms: 0,
  storingSince: null,
  extraMs: 0,
  isOverdue: false,
  wasSupported: false,
  storedMs: [0, 0],
};

export function onTermEntered(state: RaftState): void {
  const { options, voteWait, hardState } = state;
  voteWait.isOverdue = false;
  voteWait.terms = Math.min(voteWait.terms + 1, FAILED_TERMS_TOLERATED + DOUBLINGS_MAX);
  // Only a candidate enters a term with a vote.
  const doubles = options.preVote || hardState.votedFor !== null || voteWait.wasSupported;
  const factor = doubles ? 2 ** Math.max(0, voteWait.terms - FAILED_TERMS_TOLERATED) : 1;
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

/**
 * Notes that another replica has voted for this candidate. Two replicas with fast disks may need the vote of a third with a
 * slow one. Each must then wait longer as the other's voter too, or they would take turns to abandon each other's terms. A
 * replica that is cut off from all others gets no vote, and so keeps the ordinary timeout as a voter.
 */
export function onVoteReceived({ voteWait }: RaftState): void {
  voteWait.wasSupported = true;
}

/**
 * Without PreVote, a refusal replaces a candidate's extra time. The vote is probably split, and a voter that has not
 * answered may be down, so the candidate cannot wait to learn that it has lost. With PreVote it does wait, because votes
 * rarely split, and its rival may be about to win.
 *
 * Rivals that campaign within one write of each other split the vote again (paper 5.2). If the election timeout has too
 * narrow a range for that, the candidate waits for one write of its voters, and then for a random time that widens the
 * range. Otherwise the ordinary timeout applies, even if it has already expired. The faster of the last two writes counts,
 * because one slow write may be a hang that is over.
 */
export function onVoteRefused({ state, random }: Context): void {
  const { options, voteWait } = state;
  if (options.preVote) return;
  const writeMs = Math.ceil(Math.min(...voteWait.storedMs));
  const spreadMs = SPREAD_WRITES * writeMs - (options.electionTimeoutMaxMs - options.electionTimeoutMinMs);
  voteWait.extraMs = spreadMs < 1 ? 0 : writeMs + random.integer(0, Math.floor(spreadMs));
  if (voteWait.isOverdue && state.timers.election !== null) state.timers.election = state.now;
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
  const isFast = 2 * tookMs < options.heartbeatIntervalMs;
  const countedMs = isFast ? 0 : Math.min(tookMs, STORING_TIMEOUTS_MAX * options.electionTimeoutMaxMs);
  voteWait.storedMs = [countedMs, voteWait.storedMs[0]];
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
  voteWait.isOverdue = true;
  state.timers.election = state.now + waitMs;
  return true;
}

/** Gives up the extra time of the current term. */
export function endVoteWait({ voteWait }: RaftState): void {
  voteWait.extraMs = 0;
}
