import type { AdminProgress } from '../../common/admin/progress.ts';
import { InvalidOptions, MembershipRefused, OutcomeUnknown } from '../../common/errors.ts';
import { describeProblems, GroupHealth, type MemberProblem } from '../../common/group-health.ts';
import type { RequestedChange } from '../../common/requests/membership.ts';
import { sameRequest } from '../../common/requests/request.ts';
import { isInstance } from '../../platform/thrown-value.ts';
import { Timer } from '../../platform/timer.ts';
import type { MembershipProgress } from '../../raft/event.ts';
import { type MemberId, type RequestId, sameMember } from '../../raft/identity.ts';
import type { Index } from '../../raft/log/entry.ts';
import { progressOfChange } from '../../raft/membership/active-change.ts';
import {
  type Configuration,
  emptyConfiguration,
  isJoint,
  isMember,
} from '../../raft/membership/configuration.ts';
import { currentConfiguration } from '../../raft/membership/membership.ts';
import { formatValue, isOptions } from '../../raft/option-validation.ts';
import { isInContact } from '../../raft/replication/presence.ts';
import { progressOf } from '../../raft/replication/progress.ts';
import type { RaftState } from '../../raft/state.ts';
import { changedAddressCheck } from '../membership/address-checks.ts';
import { validateChange } from '../membership/validate-change.ts';
import type { AdminCall } from './admin-call.ts';
import type { AdminTarget } from './admin-target.ts';
import { differsOnlyByAttempt, hasTakenEffect, remainingId, votersAfter } from './change-effect.ts';

/**
 * What the leader reported before a call's first attempt. A client sends it with a retry if an earlier attempt may
 * have taken effect, so that the leader can tell whether it did.
 */
interface RetryOf {
  readonly configuration: Configuration;
  readonly changeId: RequestId | null;
}

export async function changeMembership(target: AdminTarget, call: AdminCall): Promise<Configuration> {
  const { change, force, expected } = changeArguments(target, call);
  const before = retryOf(call)?.configuration;
  const submit = async (id: string | undefined): Promise<Configuration> => {
    if (!force) await refuseLossOfQuorum(target, call, change);
    return changeWithProgress(target, call, change, id);
  };
  if (before === undefined) return submit(expected);
  for (let now = await settledConfiguration(target, call); ;) {
    if (hasTakenEffect(change, before, now)) {
      // The member may have left only because its wiped server was readmitted. The operator must not take that
      // server for removed, and a retry must not remove it either.
      const id = remainingId(change, now);
      if (id === undefined) return now;
      throw new MembershipRefused(
        'configuration-changed',
        `${id} is a member again, with a new storage; repeat the change if that server is to leave too`,
      );
    }
    const isAsExpected = expected === before.id && differsOnlyByAttempt(change, before, now);
    try {
      return await submit(isAsExpected ? now.id : expected);
    } catch (error) {
      if (!isInstance(error, MembershipRefused)) throw error;
      // The earlier attempt may have been waiting on this leader, and have started only now.
      const later = await settledConfiguration(target, call);
      if (later.id === now.id) throw error;
      now = later;
    }
  }
}

const PROGRESS_INTERVAL_MS = 500;

async function changeWithProgress(
  target: AdminTarget,
  call: AdminCall,
  change: RequestedChange,
  expected: string | undefined,
): Promise<Configuration> {
  const { clock, replica } = target.parts;
  // The core reports only the end of each catch-up round, and the first round can take hours.
  const timer = new Timer(clock);
  const repeatLater = (): void =>
    timer.start(PROGRESS_INTERVAL_MS, () => {
      repeatLater();
      if (hasStarted && replica.running !== null) reportProgress(replica.running.state, call);
    });
  repeatLater();
  let hasStarted = false;
  const onProgress = (progress: MembershipProgress): void => {
    hasStarted = true;
    call.progress(progress);
  };
  try {
    return await target.node.changeMembership(change, { ...call.limits, expected, onProgress });
  } finally {
    timer.stop();
  }
}

function reportProgress(state: RaftState, call: AdminCall): void {
  if (state.change === null) return;
  const progress = progressOfChange(state, state.change);
  if (progress.phase !== 'catching-up') {
    call.progress(progress);
    return;
  }
  const members = progress.members.map((member) => {
    const transfer = state.progress.find((peer) => peer.member.id === member.id && peer.transfer)?.transfer;
    if (!transfer) return member;
    return {
      ...member,
      snapshot: { receivedBytes: transfer.acknowledgedOffset ?? 0, totalBytes: transfer.snapshot.size },
    };
  });
  call.progress({ ...progress, members } satisfies AdminProgress);
}

export async function abortMembershipChange(target: AdminTarget, call: AdminCall): Promise<Configuration> {
  const before = retryOf(call);
  const running = leaderState(target).change?.changeId ?? null;
  // A retry must not abort a later change than the one that the operator meant.
  if (
    before === null ||
    (running !== null && before.changeId !== null && sameRequest(running, before.changeId))
  )
    return target.node.abortMembershipChange(call.limits);
  const now = await settledConfiguration(target, call);
  const { voters, outgoing } = before.configuration;
  const oldVoters = outgoing.length > 0 ? outgoing : voters;
  const idsOf = (set: Configuration['voters']): string => set.map((one) => one.id + one.incarnation).join();
  if (before.changeId !== null && idsOf(now.voters) === idsOf(oldVoters)) return now;
  throw new MembershipRefused('no-change', 'no membership change is in progress');
}

/** Refuses a change after which too few voters would be healthy. */
async function refuseLossOfQuorum(
  target: AdminTarget,
  call: AdminCall,
  change: RequestedChange,
): Promise<void> {
  const { settings, clock } = target.parts;
  const { electionTimeoutMinMs, heartbeatIntervalMs } = settings.raft;
  // A new leader has had no contact yet, even with healthy members.
  const refuseAt = clock.now() + electionTimeoutMinMs;
  const { commitIndex } = leaderState(target);
  for (;;) {
    const why = whyQuorumWouldBeLost(leaderState(target), change, commitIndex);
    if (why === null) return;
    if (clock.now() >= refuseAt || call.remainingMs <= heartbeatIntervalMs)
      throw new MembershipRefused('would-lose-quorum', why);
    await call.sleep(heartbeatIntervalMs);
  }
}

/** @param committed - The commit index when the call began, which every healthy voter soon stores. */
function whyQuorumWouldBeLost(state: RaftState, change: RequestedChange, committed: Index): string | null {
  const current = currentConfiguration(state);
  const voters = votersAfter(change, current);
  // A server that is not a member yet counts as healthy, because it becomes a voter only once it has caught up.
  const problemOf = (one: MemberId): MemberProblem | null =>
    isMember(current, one) ? problemSeenByLeader(state, one, committed) : null;
  const after = new GroupHealth({ ...emptyConfiguration, voters }, problemOf);
  if (voters.length === 0 || after.hasHealthyQuorum()) return null;
  // If most disks are full already, changing the members may be the only way out (raft/replication/disk-space.ts).
  // It takes several changes, so each one needs only voters that can vote.
  if (after.canElect && !new GroupHealth(current, problemOf).hasHealthyQuorum()) return null;
  const { problems } = after;
  const causes = describeProblems(problems, 'the leader has no contact with');
  return `only ${voters.length - problems.length} of the ${voters.length} voters after the change are up, because ${causes}; bring them back or remove them first, or force the change`;
}

function problemSeenByLeader(state: RaftState, member: MemberId, committed: Index): MemberProblem | null {
  if (!isInContact(state, member)) return 'absent';
  const { diskNearlyFull, isolatedMembers } = state.stall;
  const isFull = sameMember(member, state.self) ? diskNearlyFull : progressOf(state, member)?.nearlyFull;
  if (isFull) return 'disk-nearly-full';
  if (isolatedMembers.includes(member.id)) return 'isolated';
  // A member whose disk hangs still answers heartbeats, but acknowledges no entries.
  return (progressOf(state, member)?.matchIndex ?? committed) < committed ? 'not-ready' : null;
}

/**
 * Waits until this leader has committed an entry of its own term and no change is in progress. An attempt on an
 * earlier leader has then either taken effect, or never will.
 */
async function settledConfiguration(target: AdminTarget, call: AdminCall): Promise<Configuration> {
  for (;;) {
    const state = leaderState(target);
    const configuration = currentConfiguration(state);
    const isCommitted =
      state.commitIndex >= Math.max(state.termStartIndex, state.configurations.at(-1)?.index ?? 0);
    if (isCommitted && state.change === null && !isJoint(configuration)) return configuration;
    reportProgress(state, call);
    if (call.remainingMs <= 0)
      throw new OutcomeUnknown('a membership change is still in progress', { reason: 'timed-out' });
    await call.sleep(Math.min(call.remainingMs, target.parts.settings.raft.heartbeatIntervalMs));
  }
}

/** Returns the leader's state, with its clock up to date. */
function leaderState({ parts: { replica } }: AdminTarget): RaftState {
  replica.staleness();
  replica.refuseWhenStopped();
  const state = replica.running?.state;
  if (state?.role === 'leader') return state;
  throw new MembershipRefused('not-leader', 'only the leader can change the membership', {
    leader: replica.leader,
  });
}

function changeArguments(
  { parts }: AdminTarget,
  call: AdminCall,
): { change: RequestedChange; force: boolean; expected: string | undefined } {
  const { change, force = false, expected } = call.arguments;
  const problems = validateChange(
    change,
    changedAddressCheck(parts.settings.transport, parts.replica.lastState),
  );
  if (typeof force !== 'boolean') problems.push(`force: expected true or false, found ${formatValue(force)}`);
  if (expected !== undefined && typeof expected !== 'string')
    problems.push(`expected: expected the id of a configuration, found ${formatValue(expected)}`);
  if (problems.length > 0) throw new InvalidOptions(problems);
  return {
    change: change as RequestedChange,
    force: force === true,
    expected: expected as string | undefined,
  };
}

function retryOf(call: AdminCall): RetryOf | null {
  const { retryOf: given } = call.arguments;
  if (given === undefined) return null;
  const { configuration, changeId } = isOptions(given) ? given : ({} as never);
  const isValid =
    isOptions(configuration) &&
    [configuration.voters, configuration.outgoing, configuration.learners].every(
      (set) => Array.isArray(set) && set.every(isOptions),
    ) &&
    (changeId === null || isOptions(changeId));
  if (isValid) return given as unknown as RetryOf;
  throw new InvalidOptions([`retryOf: expected { configuration, changeId }, found ${formatValue(given)}`]);
}
