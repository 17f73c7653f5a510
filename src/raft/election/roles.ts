import type { Context } from '../context.ts';
import { emit } from '../context.ts';
import type { Role } from '../event.ts';
import type { MemberId } from '../identity.ts';
import { sameMember } from '../identity.ts';
import type { Term } from '../log/entry.ts';
import { saveHardState } from '../log/log-changes.ts';
import { resetReadsOnStepDown } from '../reads/waiting-reads.ts';
import { noPacing } from '../replication/state.ts';
import type { RaftState } from '../state.ts';
import { armElectionTimer } from './election-timer.ts';
import { endLeadershipTransfer } from './ongoing-leadership-transfer.ts';
import { onLeaderKnown, onTermEntered } from './slow-votes.ts';

/** The functions that change the term, the role and the known leader. */

/**
 * Becomes a follower in `term`, which is the current term or a later one. An election timer that is already
 * running is not reset.
 */
export function becomeFollower(context: Context, term: Term, reason: string): void {
  const { state } = context;
  if (term > state.hardState.term) enterTerm(context, term, null);
  if (state.role === 'follower') return;
  if (state.role === 'leader') {
    state.progress = [];
    state.rounds = [];
    state.lastRound = 0;
    state.quorumConfirmedAt = null;
    state.termStartIndex = 0;
    state.leadingSince = null;
    state.timers.heartbeat = null;
    state.timers.quorum = null;
    state.timers.snapshotTransfer = null;
    state.timers.stall = null;
    state.pacing = { ...noPacing };
    state.leaseForfeited = false;
    resetReadsOnStepDown(state);
    supersedeChange(context);
    endLeadershipTransfer(context, 'stepped-down');
    setLeader(context, null);
  }
  state.votes = [];
  setRole(context, 'follower', reason);
  if (state.timers.election === null) armElectionTimer(context);
}

/**
 * Moves to a new term. The known leader, the unsent responses and `verifiedIndex` (how far the log is known
 * to match that leader's) belong to the old term, so they are cleared.
 */
export function enterTerm(context: Context, term: Term, votedFor: MemberId | null): void {
  const { state } = context;
  saveHardState(state, term, votedFor);
  state.owed = { vote: null, acknowledgement: null };
  state.verifiedIndex = 0;
  endFailover(state);
  setLeader(context, null);
  onTermEntered(state);
}

/** Stops this replica's attempts to replace a leader that was reported gone (failover.ts). */
export function endFailover(state: RaftState): void {
  state.failoverTurnAt = null;
  state.timers.failover = null;
}

export function setRole(context: Context, role: Role, reason: string): void {
  context.state.role = role;
  // Every role change clears the flag that marks a campaign as part of a leadership transfer. For such a
  // campaign, `campaignByTransfer` sets the flag after the replica has become a candidate.
  context.state.campaignsByTransfer = false;
  emit(context, { kind: 'role-changed', term: context.state.hardState.term, role, reason });
}

export function setLeader(context: Context, leader: MemberId | null): void {
  const { state } = context;
  const known = state.leader;
  if (known === null ? leader === null : leader !== null && sameMember(known, leader)) return;
  if (leader !== null) {
    endFailover(state);
    onLeaderKnown(state);
  }
  state.leader = leader === null ? null : { id: leader.id, incarnation: leader.incarnation };
  emit(context, { kind: 'leader-changed', term: state.hardState.term, leader: leader?.id ?? null });
}

/**
 * Ends this leader's membership change when it steps down. The next leader sees only the log: it completes a
 * joint configuration, and leaves learners as learners.
 */
function supersedeChange(context: Context): void {
  const { state } = context;
  state.timers.membership = null;
  if (state.change === null) return;
  const { changeId } = state.change;
  state.change = null;
  emit(context, {
    kind: 'membership-ended',
    changeId,
    outcome: 'superseded',
    reason:
      'this replica is no longer the leader; the next leader completes the change only if the joint configuration is in its log',
  });
}
