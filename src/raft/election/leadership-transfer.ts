import type { Context } from '../context.ts';
import { drop, emit, nextRequestId, send } from '../context.ts';
import type { NodeId, ReplicaId, RequestId } from '../identity.ts';
import { isVoter } from '../membership/configuration.ts';
import { canLeadAlone, currentConfiguration } from '../membership/membership.ts';
import { onLeaderContact } from '../replication/append-entries.ts';
import { roundSentAt } from '../replication/heartbeats.ts';
import { hasRecentMessageOnly, isInContact, isLost } from '../replication/presence.ts';
import { type Progress, progressOf } from '../replication/progress.ts';
import type { RaftState } from '../state.ts';
import { campaignByTransfer } from './election.ts';
import { compareFitness, fitnessOfPeer, gradeOf } from './fitness.ts';
import { endLeadershipTransfer } from './ongoing-leadership-transfer.ts';
import { becomeFollower } from './roles.ts';
import { Grade } from './state.ts';

/**
 * Leadership transfer (dissertation 3.10). The leader stops accepting proposals, brings the target voter's
 * log up to date, and sends it TimeoutNow. The target campaigns immediately. Its vote requests set
 * `leadershipTransfer`, which makes voters ignore the vote hold-off that protects the old leader's lease.
 *
 * The leader therefore gives up its lease when it sends the first TimeoutNow, and for the rest of its term:
 * the message could still be delivered after the transfer has timed out and the leader is serving again.
 *
 * TimeoutNow is sent only when the target has the leader's entire log, including its configuration, so the
 * target knows that it is a voter. A transfer ends within `electionTimeoutMaxMs`: either the new leader
 * deposes the old one, or the old one resumes accepting proposals.
 */
export type TransferResult =
  | { readonly accepted: true; readonly leadershipTransferId: RequestId; readonly to: NodeId }
  | { readonly accepted: false; readonly reason: TransferRefusal; readonly why: string };

export type TransferRefusal =
  | 'not-leader'
  | 'already-leader'
  /** The requested target of the leadership transfer is not a voter in the current configuration. */
  | 'not-a-voter'
  /**
   * There is no suitable target for the leadership transfer: no other voter with free disk space is in recent
   * contact, or the requested target's disk is nearly full.
   */
  | 'nobody-fit'
  | 'transfer-in-progress';

export type StepDownResult =
  | { readonly accepted: true }
  /**
   * The replica refused to step down: it is not the leader, or it is the only voter (`sole-voter`), so that
   * no other replica could become leader.
   */
  | { readonly accepted: false; readonly reason: 'not-leader' | 'sole-voter' };

/**
 * Starts a leadership transfer, or returns the reason why none can start.
 *
 * @param to - The voter that is to become leader, or null to choose the fittest voter among those in
 *   recent contact.
 */
export function transferLeadership(context: Context, to: NodeId | null): TransferResult {
  const { state } = context;
  if (state.role !== 'leader') return refused('not-leader', 'this replica is not the leader');
  if (to === state.self.id) {
    // The caller wants this replica to lead, so it must not hand over for its priority (fitness.ts).
    state.fitness.confirmedTerm = state.hardState.term;
    return refused('already-leader', `${to} is already the leader`);
  }
  if (state.leadershipTransfer !== null) {
    return refused(
      'transfer-in-progress',
      `a leadership transfer to ${state.leadershipTransfer.to.id} is already in progress`,
    );
  }
  if (to === null) {
    // Prefer a transfer target that has answered a recent heartbeat. A newly elected leader has no heartbeat
    // responses yet, so fall back to peers that sent any recent message, such as a vote.
    const best =
      bestTransferTarget(state, () => true) ?? bestTransferTarget(state, () => true, hasRecentMessageOnly);
    if (best === null)
      return refused('nobody-fit', 'no other voter with free disk space has been in contact recently');
    state.fitness.yieldedTerm = state.hardState.term + 1;
    return beginLeadershipTransfer(context, best, {
      thenStepDown: false,
      isNamed: false,
      reason: 'requested',
    });
  }
  const target = state.progress.find((progress) => progress.member.id === to && mayTakeOver(state, progress));
  if (target === undefined) return refused('not-a-voter', `${to} is not a voter in this cluster`);
  // A transfer target with a nearly full disk would ignore TimeoutNow (see handleTimeoutNow). A leader that
  // has sent TimeoutNow can no longer use its read lease, so it would lose the lease for nothing.
  if (target.nearlyFull) return refused('nobody-fit', `the disk of ${to} is nearly full`);
  return beginLeadershipTransfer(context, target, {
    thenStepDown: false,
    isNamed: true,
    reason: 'requested',
  });
}

/** Steps down on request, and delays this replica's next campaign so that another replica is elected. */
export function stepDown(context: Context): StepDownResult {
  const { state } = context;
  if (state.role !== 'leader') return { accepted: false, reason: 'not-leader' };
  if (canLeadAlone(state)) return { accepted: false, reason: 'sole-voter' };
  state.fitness.yieldedTerm = state.hardState.term + 1;
  stepDownAndYield(context, 'it was asked to step down');
  return { accepted: true };
}

/** @param options - `isNamed` is true if the caller of `transferLeadership` has named the target. */
export function beginLeadershipTransfer(
  context: Context,
  { member }: Progress,
  options: { readonly thenStepDown: boolean; readonly isNamed: boolean; readonly reason: string },
): TransferResult {
  const { state } = context;
  const leadershipTransferId = nextRequestId(state);
  const { id, incarnation } = member;
  state.leadershipTransfer = {
    leadershipTransferId,
    to: { id, incarnation },
    thenStepDown: options.thenStepDown,
    sent: false,
  };
  state.fitness.heir = options.isNamed ? null : { id, term: state.hardState.term + 1 };
  state.timers.leadershipTransfer = state.now + state.options.electionTimeoutMaxMs;
  emit(context, { kind: 'leadership-transfer-begun', leadershipTransferId, to: id, reason: options.reason });
  return { accepted: true, leadershipTransferId, to: id };
}

/**
 * Sends TimeoutNow as soon as the transfer target has the leader's entire log. Runs on the leader in every
 * `takeEffects()` call.
 */
export function advanceLeadershipTransfer(context: Context): void {
  const { state } = context;
  const { leadershipTransfer } = state;
  if (leadershipTransfer === null) return;
  const target = progressOf(state, leadershipTransfer.to);
  if (target === undefined || !mayTakeOver(state, target)) {
    endLeadershipTransfer(context, 'not-a-voter-any-more');
    return;
  }
  if (leadershipTransfer.sent || target.matchIndex < state.log.lastIndex) return;
  leadershipTransfer.sent = true;
  state.leaseForfeited = true;
  sendTimeoutNow(context);
  if (leadershipTransfer.thenStepDown)
    stepDownAndYield(context, `it transferred leadership to ${leadershipTransfer.to.id}`);
}

/** Sends TimeoutNow to the transfer target. It is repeated with every heartbeat round in case it was lost. */
export function sendTimeoutNow(context: Context): void {
  const { leadershipTransfer, hardState } = context.state;
  if (leadershipTransfer?.sent !== true) return;
  send(context, leadershipTransfer.to, { kind: 'TimeoutNow', term: hardState.term });
}

/** Handles TimeoutNow. The caller has checked that its term is the current term. */
export function handleTimeoutNow(context: Context, from: ReplicaId): void {
  const { state } = context;
  onLeaderContact(context, from);
  // The replica may campaign even if it recently promised not to vote, or has just restarted. Those waiting
  // periods protect the current leader, and that leader itself sent this TimeoutNow.
  if (gradeOf(state) === Grade.unable) drop(context, from.id, 'not-fit-to-lead');
  else campaignByTransfer(context, `leadership transfer from ${from.id}`);
}

/**
 * Returns the best target for a leadership transfer: the fittest eligible voter, and among equals the one with the
 * longest log. A voter whose log is far behind comes last, however fit it is. The target must be in recent contact,
 * have free disk space, and be neither isolated nor reported as gone. Returns null if there is none.
 */
export function bestTransferTarget(
  state: RaftState,
  isEligible: (progress: Progress) => boolean,
  isPresent: typeof isInContact = isInContact,
): Progress | null {
  let best: Progress | null = null;
  for (const progress of state.progress) {
    if (
      progress.nearlyFull ||
      state.stall.isolatedMembers.includes(progress.member.id) ||
      !mayTakeOver(state, progress) ||
      !isPresent(state, progress.member) ||
      isLost(state, progress.member) ||
      !isEligible(progress)
    )
      continue;
    if (best === null || compareTargets(state, progress, best) > 0) best = progress;
  }
  return best;
}

function compareTargets(state: RaftState, one: Progress, other: Progress): number {
  const [isOneReady, isOtherReady] = [isReadyToLead(state, one), isReadyToLead(state, other)];
  if (isOneReady !== isOtherReady) return isOneReady ? 1 : -1;
  const difference = compareFitness(fitnessOfPeer(state, one), fitnessOfPeer(state, other));
  return difference || one.matchIndex - other.matchIndex;
}

/**
 * Returns whether the peer can be expected to campaign before a transfer times out. For that it must have been sent
 * every committed entry, and none of those that it lacks may have been in flight for long.
 */
function isReadyToLead(state: RaftState, progress: Progress): boolean {
  const { matchIndex, nextIndex, inflight } = progress;
  const [oldest] = inflight;
  if (fitnessOfPeer(state, progress).grade === Grade.unable) return false;
  if (matchIndex >= state.commitIndex) return true;
  const sentAt =
    oldest === undefined || nextIndex <= state.commitIndex ? null : roundSentAt(state, oldest.round);
  return sentAt !== null && state.now - sentAt < state.options.electionTimeoutMinMs;
}

function mayTakeOver(state: RaftState, { member, departing }: Progress): boolean {
  return departing === null && isVoter(currentConfiguration(state), member);
}

/** Becomes a follower, and delays this replica's next campaign so that another replica is elected. */
export function stepDownAndYield(context: Context, reason: string): void {
  const { state } = context;
  state.headStartMs = state.options.electionTimeoutMaxMs;
  becomeFollower(context, state.hardState.term, reason);
}

function refused(reason: TransferRefusal, why: string): TransferResult {
  return { accepted: false, reason, why };
}
