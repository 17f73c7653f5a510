import type { Context } from '../context.ts';
import { emit, nextRequestId } from '../context.ts';
import { becomeFollower } from '../election/roles.ts';
import type { MembershipProgress } from '../event.ts';
import type { MemberId, RequestId } from '../identity.ts';
import { sameMember } from '../identity.ts';
import { InvariantViolation } from '../invariant-violation.ts';
import type { Index } from '../log/entry.ts';
import { appendEntry, trimCache } from '../log/log-changes.ts';
import { knownBoot } from '../replication/boots.ts';
import { confirmedRoundSentAt, sendHeartbeats } from '../replication/heartbeats.ts';
import { syncPeersWithConfiguration } from '../replication/peers.ts';
import { isInContact, isSilent } from '../replication/presence.ts';
import type { RaftState } from '../state.ts';
import { allAreReady, newCatchUp, overdueMembers, updateCatchUpRounds } from './catch-up.ts';
import type { Configuration, ConfigurationId, Member } from './configuration.ts';
import { configurationIdOf, isJoint, isMember, isRetired, isVoter, members } from './configuration.ts';
import { currentConfiguration, markRemoved } from './membership.ts';
import type { MembershipChange, RefusedMembership } from './membership-change.ts';
import { afterJoint, beforeJoint, jointOf, planMembership } from './membership-plan.ts';
import type { ActiveChange } from './state.ts';

/**
 * The leader's side of a membership change by joint consensus (dissertation 4.3):
 *
 *     C_old -> C_old + learners -> wait until they have caught up -> C_old,new (joint) -> C_new
 *
 * Each configuration is one log entry and takes effect as soon as it is appended. The leader appends the next
 * one only after the previous one is committed. The plan for the change is held in memory and is lost when
 * the leader steps down. The log is enough to finish safely: any leader that finds a committed joint
 * configuration appends C_new.
 */

export type MembershipResult = { readonly accepted: true; readonly changeId: RequestId } | RefusedMembership;

export function proposeMembership(
  context: Context,
  change: MembershipChange,
  expected: ConfigurationId | null,
  automatic = false,
): MembershipResult {
  const { state } = context;
  const refused = checkCanChange(state, expected);
  if (refused !== null) return refused;
  const before = currentConfiguration(state);
  const plan = planMembership(before, change);
  if (!plan.accepted) return plan;
  const wiped = plan.catchUp.find(
    (member) => isMember(before, member) && isRejoiningAfterWipe(state, member),
  );
  if (wiped !== undefined) {
    const why = `${wiped.id} lost its data and is asking to rejoin; it must be readmitted first`;
    return refuse('change-in-progress', why);
  }

  const learners = plan.catchUp.filter((member) => !isMember(before, member));
  const active: ActiveChange = {
    changeId: nextRequestId(state),
    phase: 'catching-up',
    before,
    plan,
    automatic,
    catchUp: plan.catchUp.map((member) => newCatchUp(state, member)),
    index: state.configurations.at(-1)?.index ?? 0,
    quorumBy: null,
    reason: '',
  };
  state.change = active;
  if (learners.length > 0) {
    const { voters, outgoing, retired } = before;
    active.index = appendConfiguration(context, {
      voters,
      outgoing,
      learners: [...before.learners, ...learners],
      retired,
    });
  }
  advanceMembership(context);
  if (active.phase === 'catching-up') emitProgress(context, active);
  return { accepted: true, changeId: active.changeId };
}

/**
 * Removes one incarnation of a learner, unless no change may start now. The voters stay the same, so one entry is
 * enough. A `MembershipChange` cannot express this, because it removes every member with an id.
 */
export function removeLearner(context: Context, learner: Member): void {
  if (checkCanChange(context.state, null) !== null) return;
  const configuration = currentConfiguration(context.state);
  const learners = configuration.learners.filter((one) => !sameMember(one, learner));
  appendConfiguration(context, { ...configuration, learners });
}

/**
 * Returns whether the member's disk was wiped: the member has gone silent while a new incarnation (the same
 * node id with a new storage) is asking to join. The old incarnation will never catch up. Only one membership
 * change runs at a time, and readmitting the server is itself a change, so a change that waits for the old
 * incarnation would block the readmission.
 */
function isRejoiningAfterWipe(state: RaftState, member: Member): boolean {
  if (!isSilent(state, member)) return false;
  // Find when this member was last heard from, counting its own join requests too. A join request with the
  // same node id and another incarnation (storage id) shows that the member's disk was wiped only if it
  // arrived after that time. An earlier request may be from before the node had its current storage.
  const ownRequest = state.newcomers.find((one) => sameMember(one.member, member));
  const heardAt = Math.max(
    knownBoot(state, member)?.heardAt ?? Number.NEGATIVE_INFINITY,
    ownRequest?.heardAt ?? Number.NEGATIVE_INFINITY,
  );
  return state.newcomers.some(
    (one) =>
      one.member.id === member.id &&
      !sameMember(one.member, member) &&
      !one.isSilent &&
      one.heardAt > heardAt,
  );
}

/**
 * Aborts the membership change by appending C_old again, even if the joint configuration is not committed
 * yet. This is safe for two reasons:
 *
 * 1. Every decision under C_old or C_old,new needs a majority of the old voters, so any two such quorums
 *   overlap.
 * 2. C_new decides alone only after a leader has committed C_old,new and then appended C_new. The leader that
 *   started the change follows C_old,new with either C_new or C_old, never both.
 *
 * A later leader must not abort. Its predecessor may have appended a C_new that no other replica has, and
 * could win an election under C_new while C_old makes independent decisions. So a leader that inherits a
 * joint configuration always completes it.
 */
export function abortMembership(context: Context): MembershipResult {
  const { state } = context;
  if (state.role !== 'leader') return refuse('not-leader', 'only the leader can abort a membership change');
  const { change } = state;
  if (change === null) {
    if (!isJoint(currentConfiguration(state)))
      return refuse('no-change', 'no membership change is in progress');
    if (!ownTermIsCommitted(state)) return refuseUncommittedTerm(state);
    return refuse(
      'change-in-progress',
      'the change was started by a previous leader, so it can only be completed',
    );
  }
  if (change.phase === 'leaving-joint') {
    return refuse(
      'change-in-progress',
      'the new configuration is already appended; wait for the change to complete, then reverse it',
    );
  }
  if (hasSentTimeoutNow(state)) return refuseDuringTransfer();
  if (change.phase !== 'aborting') abort(context, change, 'aborted by the operator');
  return { accepted: true, changeId: change.changeId };
}

/**
 * Aborts a membership change when the joint configuration's quorum has stopped responding but a majority of
 * the old voters still responds. Only the leader that started the change may return to C_old. If it stepped
 * down instead, no leader could be elected under the joint configuration.
 *
 * @returns Whether the change was aborted.
 */
export function revertJointToOldVoters(context: Context): boolean {
  const { state } = context;
  const { change } = state;
  if (change === null || change.phase !== 'joint') return false;
  const { outgoing, learners, retired, id } = currentConfiguration(state);
  const confirmedAt = confirmedRoundSentAt(state, { id, voters: outgoing, outgoing: [], learners, retired });
  const due = (confirmedAt ?? Number.NEGATIVE_INFINITY) + state.options.electionTimeoutMinMs;
  if (due <= state.now) return false;
  abort(context, change, 'a majority of the new voters is not responding');
  // The leader has returned to the old configuration, so move the time at which it steps down for lack of a
  // quorum: count from the last heartbeat round that a majority of the old voters acknowledged. The timer is
  // null if this leader is the only old voter, because it then needs no responses.
  if (state.timers.quorum !== null) state.timers.quorum = due;
  return true;
}

/**
 * Advances the membership change if its current step is complete. Runs on the leader in every `takeEffects()`
 * call.
 */
export function advanceMembership(context: Context): void {
  const { state } = context;
  const { change } = state;
  // Append a configuration only after the previous one is committed, and only after this leader has committed
  // an entry of its own term (Ongaro's single-server membership bug, raft-dev, 2015).
  const latest = state.configurations[state.configurations.length - 1];
  if (latest === undefined || latest.index > state.commitIndex) return;
  const { outgoing } = latest.configuration;
  const isSettled = change === null && outgoing.length === 0 && isVoter(latest.configuration, state.self);
  if (isSettled || !ownTermIsCommitted(state)) return;
  // Append no configuration while the target of a leadership transfer is campaigning, because a new entry
  // could make it lose. A membership change whose last entry is already committed can still end.
  const mayAppend = !hasSentTimeoutNow(state);
  if (change === null) {
    if (!isJoint(latest.configuration)) stepDownUnlessVoter(context, latest.configuration);
    else if (mayAppend) appendConfiguration(context, { ...afterJoint(latest.configuration), outgoing: [] });
    return;
  }
  switch (change.phase) {
    case 'catching-up':
      if (mayAppend) advanceCatchUp(context, change);
      return;
    case 'joint':
      if (mayAppend) enterPhase(context, change, 'leaving-joint', { ...change.plan.target, outgoing: [] });
      return;
    case 'leaving-joint':
      end(context, 'completed', 'the new configuration is committed');
      stepDownUnlessVoter(context, latest.configuration);
      return;
    case 'aborting':
      end(context, 'aborted', change.reason);
  }
}

/**
 * Appends a configuration to the leader's log. It takes effect immediately (dissertation 4.1).
 *
 * @returns The index of the new entry.
 */
export function appendConfiguration(context: Context, sets: Omit<Configuration, 'id'>): Index {
  const { state } = context;
  const index = state.log.lastIndex + 1;
  const { term } = state.hardState;
  const { clusterId } = state;
  if (clusterId === null) throw new InvariantViolation('the leader has no cluster id');
  const { voters, outgoing, learners, retired } = sets;
  const configuration = { id: configurationIdOf({ index, term }), voters, outgoing, learners, retired };
  const entry = { kind: 'configuration', index, term, clusterId, configuration } as const;
  appendEntry(context, entry);
  state.verifiedIndex = index;
  trimCache(state);
  syncPeersWithConfiguration(context);
  return index;
}

function checkCanChange(state: RaftState, expected: ConfigurationId | null): RefusedMembership | null {
  if (state.role !== 'leader') return refuse('not-leader', 'only the leader can change the membership');
  const latest = state.configurations[state.configurations.length - 1];
  const configuration = currentConfiguration(state);
  if (expected !== null && configuration.id !== expected) {
    return refuse(
      'configuration-changed',
      `the current configuration is ${configuration.id}, not ${expected}`,
    );
  }
  if (!ownTermIsCommitted(state)) return refuseUncommittedTerm(state);
  if (hasSentTimeoutNow(state)) return refuseDuringTransfer();
  if (state.change !== null || isJoint(configuration) || (latest?.index ?? 0) > state.commitIndex) {
    return refuse('change-in-progress', 'another membership change is still in progress');
  }
  return null;
}

/**
 * Returns whether the leader has sent TimeoutNow to a transfer target that has its entire log. Any entry
 * appended now could make the target lose, because voters that have the entry refuse a candidate without it
 * (paper 5.4.1). So membership changes, like proposals, wait until the transfer succeeds or times out.
 */
export function hasSentTimeoutNow({ leadershipTransfer }: RaftState): boolean {
  return leadershipTransfer?.sent === true;
}

const refuseDuringTransfer = (): RefusedMembership =>
  refuse('change-in-progress', 'a leadership transfer is in progress; try again when it has ended');

function refuseUncommittedTerm({ hardState }: RaftState): RefusedMembership {
  return refuse(
    'term-not-committed',
    `the leader has not committed an entry in term ${hardState.term} yet; try again`,
  );
}

function ownTermIsCommitted(state: RaftState): boolean {
  return state.commitIndex >= state.termStartIndex;
}

function advanceCatchUp(context: Context, change: ActiveChange): void {
  const { state } = context;
  const { catchUp, plan } = change;
  const wiped = catchUp.find(({ member }) => isRejoiningAfterWipe(state, member));
  if (wiped !== undefined) {
    abort(context, change, `${wiped.member.id} lost its data and is asking to rejoin`);
    return;
  }
  const hasProgressChanged = updateCatchUpRounds(state, catchUp);
  const returned = reachablePredecessor(state, change);
  if (returned !== null) {
    abort(context, change, `${returned.id} (${returned.incarnation}) is in contact again`);
    return;
  }
  const isReady = allAreReady(state, catchUp) && (!plan.needsJoint || isNewMajorityInContact(state, change));
  if (isReady) {
    state.timers.membership = null;
    const { target, needsJoint } = plan;
    if (needsJoint) enterPhase(context, change, 'joint', jointOf(currentConfiguration(state), target));
    else enterPhase(context, change, 'leaving-joint', { ...target, outgoing: [] });
    return;
  }
  const wait = `for ${state.options.catchUpTimeoutMs} ms`;
  const late = overdueMembers(state, catchUp);
  const allCaughtUp = catchUp.every(({ caughtUp }) => caughtUp);
  if (!allCaughtUp) change.quorumBy = null;
  else change.quorumBy ??= state.now + state.options.catchUpTimeoutMs;
  if (late.length > 0) {
    abort(context, change, `${late.map(({ id }) => id).join(', ')} made no progress ${wait}`);
  } else if (change.quorumBy !== null && state.now >= change.quorumBy) {
    abort(
      context,
      change,
      `the new majority needs ${unreachableVoterNames(state, change)}, which did not respond ${wait}`,
    );
  } else {
    const deadlines = catchUp.filter((one) => !one.caughtUp).map(({ giveUpAt }) => giveUpAt);
    state.timers.membership = Math.min(...deadlines, change.quorumBy ?? Number.POSITIVE_INFINITY);
    if (hasProgressChanged) emitProgress(context, change);
  }
}

/**
 * Returns the member that the leader is automatically replacing because it stopped responding, if that member
 * is in contact again. The replacement is then unnecessary. Returns null otherwise.
 */
function reachablePredecessor(state: RaftState, { automatic, before, plan }: ActiveChange): Member | null {
  if (!automatic) return null;
  const isLeaving = (member: Member): boolean =>
    plan.target.retired.some((one) => sameMember(one, member)) && !isRetired(before, member);
  return members(before).find((member) => isLeaving(member) && isInContact(state, member)) ?? null;
}

/**
 * Returns whether a majority of the new voters is in contact. The leader enters the joint configuration only
 * then, because afterwards it may be impossible to go back without that majority. For example, shrinking
 * three voters to two, one of which is down, could otherwise make the cluster permanently unavailable.
 */
function isNewMajorityInContact(state: RaftState, { plan }: ActiveChange): boolean {
  const { voters } = plan.target;
  return voters.filter((member) => isInContact(state, member)).length * 2 > voters.length;
}

function unreachableVoterNames(state: RaftState, { plan }: ActiveChange): string {
  const unreachable = plan.target.voters.filter((member) => !isInContact(state, member));
  return unreachable.map(({ id }) => id).join(', ');
}

function enterPhase(
  context: Context,
  change: ActiveChange,
  phase: Exclude<ActiveChange['phase'], 'catching-up'>,
  sets: Omit<Configuration, 'id'>,
): void {
  change.phase = phase;
  change.index = appendConfiguration(context, sets);
  emitProgress(context, change);
}

function abort(context: Context, change: ActiveChange, reason: string): void {
  const { state } = context;
  state.timers.membership = null;
  change.reason = reason;
  const configuration = currentConfiguration(state);
  const learners = learnersAfterAbort(change);
  const nothingAppended =
    configuration.id === change.before.id && learners.length === change.before.learners.length;
  if (nothingAppended) {
    end(context, 'aborted', reason);
    return;
  }
  const old = isJoint(configuration)
    ? beforeJoint(configuration, learners)
    : { voters: change.before.voters, learners, retired: change.before.retired };
  enterPhase(context, change, 'aborting', { ...old, outgoing: [] });
}

/**
 * Returns the learners to keep when a membership change is aborted: those from before the change, except any
 * that was catching up to replace a voter with the same id (a server that rejoined with a wiped disk). If
 * that learner stayed, the next leader would resume the aborted replacement.
 */
function learnersAfterAbort({ before, plan }: ActiveChange): readonly Member[] {
  const isStandbyReplacement = (learner: Member): boolean =>
    plan.catchUp.some((one) => sameMember(one, learner)) && before.voters.some(({ id }) => id === learner.id);
  return before.learners.filter((learner) => !isStandbyReplacement(learner));
}

function end(context: Context, outcome: 'completed' | 'aborted', reason: string): void {
  const { state } = context;
  if (state.change === null) return;
  const { changeId } = state.change;
  state.change = null;
  state.timers.membership = null;
  emit(context, { kind: 'membership-ended', changeId, outcome, reason });
}

/**
 * Steps down if the committed configuration does not list the leader as a voter. Until now it kept leading,
 * without counting itself in majorities, in order to complete the change (dissertation 4.2.2). It first sends
 * heartbeats so that the followers learn that the configuration is committed.
 */
function stepDownUnlessVoter(context: Context, configuration: Configuration): void {
  const { state } = context;
  if (isVoter(configuration, state.self)) return;
  sendHeartbeats(context);
  becomeFollower(context, state.hardState.term, 'the configuration it committed does not list it as voter');
  if (!isMember(configuration, state.self)) markRemoved(context, configuration);
}

function emitProgress(context: Context, change: ActiveChange): void {
  emit(context, {
    kind: 'membership-progress',
    changeId: change.changeId,
    progress: progressOfChange(context.state, change),
  });
}

export function progressOfChange(state: RaftState, change: ActiveChange): MembershipProgress {
  if (change.phase !== 'catching-up') return { phase: change.phase, index: change.index };
  const behind = (member: MemberId): number => {
    const progress = state.progress.find((one) => sameMember(one.member, member));
    return state.log.lastIndex - (progress?.matchIndex ?? 0);
  };
  return {
    phase: 'catching-up',
    members: change.catchUp.map(({ member, caughtUp }) => ({
      id: member.id,
      behind: behind(member),
      caughtUp,
    })),
  };
}

function refuse(reason: RefusedMembership['reason'], why: string): RefusedMembership {
  return { accepted: false, reason, why };
}
