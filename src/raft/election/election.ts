import type { Context } from '../context.ts';
import { drop, send } from '../context.ts';
import { type MemberId, type ReplicaId, sameMember } from '../identity.ts';
import { isUpToDate, lastTerm } from '../log/log.ts';
import { saveHardState } from '../log/log-changes.ts';
import { isVoter, members } from '../membership/configuration.ts';
import { canLeadAlone, currentConfiguration, mayCampaign } from '../membership/membership.ts';
import { isQuorum } from '../membership/quorum.ts';
import type { Message, PreVoteResponse, RequestPreVote, RequestVote, VoteResponse } from '../message.ts';
import { isPastMissing } from '../replication/damage.ts';
import type { RaftState } from '../state.ts';
import { armElectionTimer, halveHeadStart } from './election-timer.ts';
import { becomeLeader } from './leadership.ts';
import { becomeFollower, endFailover, enterTerm, setLeader, setRole } from './roles.ts';
import {
  endVoteWait,
  isStoringVote,
  onCandidateRefused,
  onStoringVote,
  onVoteReceived,
  onVoteRefused,
  waitLonger,
} from './slow-votes.ts';
import { isStorageStalled } from './stall.ts';

/**
 * Leader election (paper 5.2, 5.4.1) with PreVote (dissertation 9.6) and the vote hold-off that CheckQuorum
 * relies on: a replica that recently received a heartbeat refuses to vote (dissertation 6.2, 4.2.3).
 *
 * The candidate checks that responses come from voters. A voter does not check membership, because it may not
 * know yet that it, or the candidate, has become a voter.
 */

export function onElectionTimeout(context: Context): void {
  const { state } = context;
  if (state.role === 'leader') return;
  halveHeadStart(state);
  if (!mayCampaign(state) || isStorageStalled(state)) clearLeader(context);
  else if (canLeadAlone(state)) campaign(context, 'the only voter');
  // Do not campaign yet if the replica has just started or seen a clock anomaly.
  else if (state.now < state.silentUntil) armElectionTimer(context);
  // The next two cases give an election on slow disks its time; see slow-votes.ts.
  else if (isStoringVote(state)) clearLeader(context);
  else if (waitLonger(state)) repeatVoteRequests(context);
  else if (state.options.preVote) requestPreVotes(context);
  else campaign(context, 'no contact with a leader');
}

/**
 * Clears the known leader after an election timeout without contact, so that clients are no longer redirected
 * to it.
 */
function clearLeader(context: Context): void {
  setLeader(context, null);
  armElectionTimer(context);
}

/**
 * Sends a candidate's vote requests and counts its own vote. Call it only after the candidate's new term and
 * its vote for itself are durable.
 */
export function requestVotes(context: Context): void {
  sendToVoters(context, voteRequest(context.state));
  recordVote(context, context.state.self, true);
}

/** Makes a candidate ask again the voters that have not answered, in case a request or a response was lost. */
function repeatVoteRequests(context: Context): void {
  if (context.state.role === 'candidate') sendToVoters(context, voteRequest(context.state));
}

function voteRequest({ log, hardState, campaignsByTransfer }: RaftState): RequestVote {
  return {
    kind: 'RequestVote',
    term: hardState.term,
    lastLogIndex: log.lastIndex,
    lastLogTerm: lastTerm(log),
    leadershipTransfer: campaignsByTransfer,
  };
}

/**
 * Returns whether this replica is a candidate that has not counted its own vote yet, because that vote is not
 * durable. A candidate always counts its own vote before any other.
 */
export function ownVoteIsMissing(state: RaftState): boolean {
  return state.role === 'candidate' && !state.votes.some(({ member }) => sameMember(member, state.self));
}

/**
 * Responds to a pre-vote request. Granting a pre-vote does not bind this replica or reset its election timer.
 */
export function handleRequestPreVote(context: Context, from: ReplicaId, message: RequestPreVote): void {
  const { state } = context;
  const granted =
    message.term > state.hardState.term &&
    !isHoldingOffVotes(state) &&
    !hasRecentLeader(state) &&
    isCandidateUpToDate(state, message);
  // A pre-vote refusal carries this replica's term so that a requester in an older term adopts it. Otherwise
  // the replica with the most up-to-date log and the replica with the highest term could refuse each other
  // forever.
  const term = granted ? message.term : state.hardState.term;
  send(context, from, { kind: 'PreVoteResponse', term, granted });
  if (granted && state.role === 'pre-candidate' && yieldsTo(state, from)) {
    becomeFollower(context, state.hardState.term, `${from.id} requested pre-votes at the same time`);
  }
  // The requester is at least as likely to win, so taking a turn in a fast failover could only split the vote.
  if (granted && state.role === 'follower') endFailover(state);
}

/**
 * Breaks the tie between two pre-candidates. If both request pre-votes at nearly the same time, each would
 * grant the other's request, and their campaigns would split the vote. So the replica with the lower id
 * yields.
 *
 * Yielding costs nothing: the election timer keeps running, and a pre-vote is not binding. This replica has
 * just granted the pre-vote, so the other replica's log is at least as up-to-date as its own.
 */
function yieldsTo(state: RaftState, from: MemberId): boolean {
  return from.id > state.self.id && isVoter(currentConfiguration(state), from);
}

export function handlePreVoteResponse(context: Context, from: ReplicaId, message: PreVoteResponse): void {
  const { state } = context;
  const { term } = state.hardState;
  if (!message.granted && message.term > term) {
    becomeFollower(context, message.term, `${from.id} is in a later term`);
    return;
  }
  // This pre-vote response arrived after a quorum had already granted its pre-votes. That is normal, so the
  // response is ignored without being counted as a dropped message.
  if (state.role === 'candidate' || state.role === 'leader') return;
  if (message.term !== (message.granted ? term + 1 : term)) drop(context, from.id, 'stale-term');
  else if (state.role !== 'pre-candidate') drop(context, from.id, 'unexpected-in-role');
  else if (!isVoter(currentConfiguration(state), from)) drop(context, from.id, 'not-a-voter');
  else recordVote(context, from, message.granted);
}

/** Handles a vote request. The caller has checked that its term is not lower than the current term. */
export function handleRequestVote(context: Context, from: ReplicaId, message: RequestVote): void {
  const { state } = context;
  // During a vote hold-off (the period in which this replica has promised a leader not to vote), the replica
  // ignores the request. It does not even adopt the term, because a higher term alone would depose the leader
  // that relies on the hold-off (dissertation 4.2.3, 6.4.1).
  //
  // A leadership transfer is the exception. A candidate of term T that sets `leadershipTransfer` was asked to
  // campaign by L, the leader of term T - 1. Every hold-off that this replica gave in a term up to T - 1 can
  // be ignored safely:
  // - If it was given to L, then L gave up its lease when it sent TimeoutNow.
  // - If it was given to an older leader, that leader's lease had expired before L was elected. Each
  //   heartbeat round behind that lease was acknowledged by a quorum, and so by a replica that later voted
  //   for L. That replica voted only after its own hold-off had ended.
  const mustWithholdVote = isHoldingOffVotes(state) || (state.options.checkQuorum && hasRecentLeader(state));
  if (mustWithholdVote && !message.leadershipTransfer) {
    drop(context, from.id, 'promised-to-leader');
    return;
  }
  if (message.term > state.hardState.term) {
    becomeFollower(context, message.term, `${from.id} campaigns in a later term`);
  }
  const { votedFor } = state.hardState;
  const canVote = votedFor === null || sameMember(votedFor, from);
  if (!canVote || !isCandidateUpToDate(state, message)) {
    send(context, from, { kind: 'VoteResponse', term: state.hardState.term, granted: false });
    onCandidateRefused(state);
    return;
  }
  if (votedFor === null) saveHardState(state, state.hardState.term, from);
  state.owed.vote = { candidate: from };
  // Without PreVote, a candidate may be one that receives nothing. Its repeated requests must not hold back its voters.
  if (votedFor === null || state.options.preVote) armElectionTimer(context);
  if (votedFor === null) onStoringVote(state);
}

/** Handles a vote response. The caller has checked that its term is the current term. */
export function handleVoteResponse(context: Context, from: ReplicaId, message: VoteResponse): void {
  const { state } = context;
  if (state.role === 'leader') return;
  if (state.role !== 'candidate') drop(context, from.id, 'unexpected-in-role');
  else if (!isVoter(currentConfiguration(state), from)) drop(context, from.id, 'not-a-voter');
  else recordVote(context, from, message.granted);
}

/**
 * Starts the PreVote phase, which checks whether a campaign could succeed before the term is incremented. A
 * partitioned replica therefore keeps its term, and does not depose the leader when it returns.
 */
export function requestPreVotes(context: Context, reason = 'no contact with a leader'): void {
  const { state } = context;
  state.votes = [];
  endVoteWait(state);
  setLeader(context, null);
  setRole(context, 'pre-candidate', reason);
  armElectionTimer(context);
  sendToVoters(context, preVoteRequest(state));
  recordVote(context, state.self, true);
}

/**
 * Asks the voters that refused a pre-vote again. Their refusals are discarded, because `recordVote` counts only the
 * first response of each member.
 */
export function repeatRefusedPreVotes(context: Context): void {
  const { state } = context;
  for (const { member, granted } of state.votes) if (!granted) send(context, member, preVoteRequest(state));
  state.votes = state.votes.filter(({ granted }) => granted);
}

function preVoteRequest({ hardState, log }: RaftState): RequestPreVote {
  return {
    kind: 'RequestPreVote',
    term: hardState.term + 1,
    lastLogIndex: log.lastIndex,
    lastLogTerm: lastTerm(log),
  };
}

/** Starts a campaign at the request of the current leader, skipping the PreVote phase. */
export function campaignByTransfer(context: Context, reason: string): void {
  const { state } = context;
  campaign(context, reason);
  state.campaignsByTransfer = true;
  state.fitness.transferredTerm = state.hardState.term;
}

/**
 * Becomes a candidate in the next term. No message is sent yet: `requestVotes` runs once the term and vote
 * are durable (see log/durability-rules.ts).
 */
function campaign(context: Context, reason: string): void {
  const { state } = context;
  state.votes = [];
  enterTerm(context, state.hardState.term + 1, state.self);
  setRole(context, 'candidate', reason);
  armElectionTimer(context);
}

/**
 * Counts a vote or pre-vote. Only the first response of each member counts, because messages can be
 * duplicated.
 */
function recordVote(context: Context, from: MemberId, granted: boolean): void {
  const { state } = context;
  if (state.votes.some(({ member }) => sameMember(member, from))) return;
  state.votes.push({ member: { id: from.id, incarnation: from.incarnation }, granted });
  if (!granted) {
    onVoteRefused(context);
    return;
  }
  if (state.role === 'candidate' && !sameMember(from, state.self)) onVoteReceived(state);
  const won = isQuorum(currentConfiguration(state), (voter) =>
    state.votes.some((vote) => vote.granted && sameMember(vote.member, voter)),
  );
  if (!won) return;
  if (state.role === 'pre-candidate') campaign(context, 'a quorum would vote for it');
  else becomeLeader(context);
}

/** Sends a request to the other voters that have not answered it yet. */
function sendToVoters(context: Context, message: Message): void {
  const { self, votes } = context.state;
  const configuration = currentConfiguration(context.state);
  for (const member of members(configuration)) {
    const hasAnswered = votes.some((vote) => sameMember(vote.member, member));
    if (!sameMember(member, self) && isVoter(configuration, member) && !hasAnswered) {
      send(context, member, message);
    }
  }
}

/**
 * Returns whether a candidate's log is up to date enough to get this replica's vote (paper 5.4.1). It is
 * compared both with the local log and with any entries that this replica may have acknowledged before its
 * disk lost them.
 */
function isCandidateUpToDate(
  { log, hardState }: RaftState,
  { lastLogIndex: index, lastLogTerm: term }: RequestPreVote | RequestVote,
): boolean {
  return isUpToDate(log, index, term) && isPastMissing(hardState.missing, { index, term });
}

/**
 * Returns whether the replica must not vote because it has just started or seen a clock anomaly. Before that
 * event it may have promised a leader not to vote for a while, and it can no longer tell whether that promise
 * has expired.
 */
function isHoldingOffVotes(state: RaftState): boolean {
  return state.now < state.silentUntil;
}

/**
 * Returns whether a leader may be relying on this replica not to vote. That is so if this replica is itself
 * the leader, if it is quiescent (idle, with heartbeats suspended), or if it had contact with a leader within
 * `electionTimeoutMinMs`. That period runs to its end even if the replica has since stopped following that
 * leader, unless the replica promised nothing and the leader was reported gone (failover.ts).
 */
function hasRecentLeader(state: RaftState): boolean {
  if (state.role === 'leader' || state.rests) return true;
  return state.leaderHeardAt !== null && state.now - state.leaderHeardAt < state.options.electionTimeoutMinMs;
}
