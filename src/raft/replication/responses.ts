import type { Context } from '../context.ts';
import { send } from '../context.ts';
import { ownVoteIsMissing, requestVotes } from '../election/election.ts';
import { countStoringTime, isStoringVote } from '../election/slow-votes.ts';
import { acknowledgeableIndex, isVoteDurable } from '../log/durability-rules.ts';
import { failsOverFast } from '../options.ts';
import { stampNow } from '../reads/freshness.ts';
import type { RaftState } from '../state.ts';
import { limitAcknowledgement } from './damage.ts';

/**
 * Sends the vote requests, votes and acknowledgements that were waiting for a disk write, once the term, vote
 * or entries that they report are durable; see log/durability-rules.ts. Runs in every `takeEffects()` call.
 */
export function sendDurableResponses(context: Context): void {
  const { state } = context;
  if (isStoringVote(state)) countStoringTime(state);
  if (state.role === 'candidate' && ownVoteIsMissing(state) && isVoteDurable(state)) requestVotes(context);
  if (state.owed.vote !== null && isVoteDurable(state)) {
    const { term } = state.hardState;
    send(context, state.owed.vote.candidate, { kind: 'VoteResponse', term, granted: true });
    state.owed.vote = null;
  }
  if (state.owed.acknowledgement !== null) acknowledge(context);
}

/** Sends the leader at most one response, which covers all appends and heartbeats received so far. */
function acknowledge(context: Context): void {
  const { state } = context;
  const { acknowledgement } = state.owed;
  const durableIndex = acknowledgeableIndex(state);
  if (acknowledgement === null || durableIndex === null) return;
  const matchIndex = state.lostEntries ? limitAcknowledgement(state, durableIndex) : durableIndex;
  const { leader, round, saidMatchIndex, appendOwed } = acknowledgement;
  const { verifiedIndex } = state;
  const { term } = state.hardState;
  // Respond to AppendEntries whenever more entries have become durable. If all received entries are durable
  // already, as after a duplicate or empty append, respond immediately.
  const shouldAcknowledgeAppend = matchIndex > saidMatchIndex || (appendOwed && matchIndex === verifiedIndex);
  if (round > 0) {
    send(context, leader, {
      kind: 'HeartbeatResponse',
      term,
      round,
      matchIndex,
      verifiedIndex,
      promiseMs: promiseMs(state),
      stamp: stampNow(state),
      ...(state.stall.diskNearlyFull ? { nearlyFull: true } : {}),
    });
    acknowledgement.round = 0;
  } else if (shouldAcknowledgeAppend) {
    send(context, leader, {
      kind: 'AppendEntriesResponse',
      accepted: true,
      term,
      matchIndex,
      verifiedIndex,
    });
  }
  if (matchIndex > saidMatchIndex) acknowledgement.saidMatchIndex = matchIndex;
  if (matchIndex === verifiedIndex) acknowledgement.appendOwed = false;
}

/**
 * Returns how many more milliseconds this follower will ignore vote requests because of its last contact with
 * the leader. The leader bases its lease on this value. A follower that would vote sooner if the leader were
 * reported gone promises nothing (election/failover.ts).
 */
function promiseMs(state: RaftState): number {
  if (failsOverFast(state.options)) return 0;
  if (!state.options.checkQuorum || state.leaderHeardAt === null) return 0;
  const left = state.leaderHeardAt + state.options.electionTimeoutMinMs - state.now;
  return left > 0 ? left : 0;
}
