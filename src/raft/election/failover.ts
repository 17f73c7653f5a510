import type { Context } from '../context.ts';
import { type NodeId, sameMember } from '../identity.ts';
import { isVoter, members } from '../membership/configuration.ts';
import { currentConfiguration, mayCampaign } from '../membership/membership.ts';
import { failsOverFast } from '../options.ts';
import { wake } from '../quiescence.ts';
import { recordLoss } from '../replication/boots.ts';
import type { RaftState } from '../state.ts';
import { repeatRefusedPreVotes, requestPreVotes } from './election.ts';
import { currentHeadStartMs } from './election-timer.ts';
import { endLeadershipTransfer } from './ongoing-leadership-transfer.ts';
import { endFailover, setLeader } from './roles.ts';
import { isStoringVote } from './slow-votes.ts';
import { isStorageStalled } from './stall.ts';

/**
 * Fast failover. When the transport reports that the leader's process is gone, a follower acts as if its election
 * timeout had passed: it stops refusing votes, and requests pre-votes when its turn comes.
 *
 * The report is only a hint. It may be false, late, or reach only some replicas, and safety does not depend on it:
 *
 * - Elections, commitment, ReadIndex reads and staleness bounds are safe whenever an election starts (paper 5.6).
 *   The report changes nothing but that time.
 * - A lease does depend on time, but only on the hold-offs that followers have promised (reads/lease.ts). A replica
 *   that acts on reports promises none: it answers every heartbeat with `promiseMs: 0`, which every leader
 *   honours. It is not enough that its own leases are off, because the leader's may be on. One predicate,
 *   `failsOverFast`, decides both, and the options cannot change while a core runs.
 * - Before a restart the replica may have had other options, and made a promise. `silentUntil` covers that promise,
 *   and a report does not shorten it.
 *
 * A false report does not depose a leader that a quorum still hears. It starts only a pre-vote, which the leader
 * refuses, and so does every voter that has had no report of its own. The next heartbeat undoes the report.
 *
 * If a quorum gets false reports, a new leader can be elected before the old one steps down; see check-quorum.ts.
 *
 * A leader acts on reports too: it chooses no lost peer as its successor, and ends a transfer to one at once. That is
 * the transfer's timeout come early, and no argument depends on its length (dissertation 3.10). The lease stays
 * forfeited, so the target may still campaign. If a second target does too, they compete like any two candidates.
 */
export function onPeerLost(context: Context, peer: NodeId): void {
  const { state } = context;
  recordLoss(state, peer);
  if (state.leadershipTransfer?.to.id === peer) endLeadershipTransfer(context, 'timed-out');
  if (!failsOverFast(state.options) || state.role !== 'follower' || state.leader?.id !== peer) return;
  wake(context, 0);
  state.leaderHeardAt = null;
  setLeader(context, null);
  const waitMs = positionInLine(state, peer) * turnMs(state) + currentHeadStartMs(state);
  state.failoverTurnAt = state.now + waitMs;
  state.timers.failover = state.failoverTurnAt;
  if (waitMs === 0) onFailoverTimeout(context);
}

/**
 * Requests pre-votes, or repeats the requests that were refused. A voter refuses until it has its own report, or
 * until its hold-off ends if it does not act on reports. The pauses therefore start short, and double until every
 * hold-off has ended.
 */
export function onFailoverTimeout(context: Context): void {
  const { state } = context;
  const { now, timers, options } = state;
  const turnAt = state.failoverTurnAt ?? now;
  const endsAt = turnAt + options.electionTimeoutMinMs;
  if (now >= endsAt) endFailover(state);
  else timers.failover = Math.min(endsAt, now + Math.max(now - turnAt, Math.ceil(turnMs(state) / 5)));

  if (!mayCampaign(state) || isStorageStalled(state) || now < state.silentUntil) return;
  if (isStoringVote(state)) return;
  if (state.role === 'pre-candidate') {
    repeatRefusedPreVotes(context);
    return;
  }
  const { election } = timers;
  requestPreVotes(context, 'the connections to the leader closed');
  // A pre-vote that fails must not postpone the election that would have happened without the report.
  if (state.role !== 'candidate') timers.election = election ?? timers.election;
}

/** The time between the turns of two voters. It should be enough for a pre-vote request to arrive. */
function turnMs({ options }: RaftState): number {
  return Math.ceil(options.heartbeatIntervalMs / 4);
}

/**
 * Returns how many voters campaign before this replica. All survivors get the report at about the same time, and
 * would split the vote if they campaigned together. The order depends on the group and the term, so that the groups
 * of a failed host do not all elect the same successor.
 */
function positionInLine(state: RaftState, lost: NodeId): number {
  const configuration = currentConfiguration(state);
  const line = members(configuration).filter((one) => one.id !== lost && isVoter(configuration, one));
  const position = line.findIndex((one) => sameMember(one, state.self));
  if (position < 0) return line.length;
  let rotation = state.hardState.term;
  for (const character of state.group) rotation += character.charCodeAt(0);
  return (position + rotation) % line.length;
}
