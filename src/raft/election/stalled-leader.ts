import type { Context } from '../context.ts';
import { emit } from '../context.ts';
import type { Impairment } from '../event.ts';
import { sameMember } from '../identity.ts';
import { isVoter } from '../membership/configuration.ts';
import { currentConfiguration } from '../membership/membership.ts';
import { isQuorum } from '../membership/quorum.ts';
import { othersHaveSpace, reportsFreeSpace } from '../replication/disk-space.ts';
import { isInContact } from '../replication/presence.ts';
import type { Progress } from '../replication/progress.ts';
import type { RaftState } from '../state.ts';
import { fitnessOfPeer, reportOf } from './fitness.ts';
import { beginLeadershipTransfer, bestTransferTarget, stepDownAndYield } from './leadership-transfer.ts';
import { describeImpairment, firstPendingWriteIndex, isStalled } from './stall.ts';
import { Grade, type StallState } from './state.ts';
import { currentBackoffMs, increaseBackoff } from './transfer-backoff.ts';

/**
 * A stalled leader keeps sending heartbeats, which stop the followers from campaigning, so the cluster could
 * make no progress indefinitely (hashicorp/raft issue 503). The leader therefore transfers leadership to a
 * peer that has not reported a stall of its own (fitness.ts), and is known not to have the same problem:
 *
 * - If its storage is stalled, to a peer that has persisted an entry that the leader is still waiting to
 *   persist.
 * - If its disk is nearly full, to a peer that reports free space.
 *
 * There may be no such peer, or the other voters may not form a quorum without this replica, whose stalled
 * disk could not record a vote for them. A degraded leader is better than none, so the leader then continues
 * and emits `no-transfer-target`.
 *
 * There is one exception. If peers are waiting for entries or a snapshot that must be read from the stalled
 * disk, no new entry can reach them, so none of them can ever prove that its disk works. The leader then
 * steps down, and the others elect a replica with the most up-to-date log among them.
 *
 * What a leader knows of its peers' disks when its own fills is out of date, and disks tend to fill together. A transfer
 * among full disks can end all reads, because the next leader may be unable to commit its first entry. So the leader first
 * waits one election timeout, in which its peers measure their disks and answer its heartbeats. The wait ends early once
 * their new fitness reports show that they have space.
 *
 * If all disks are slow, a backoff keeps leadership from rotating endlessly (transfer-backoff.ts).
 */

/**
 * Tries to transfer leadership if this leader's storage or state machine is still stalled, or its disk is
 * still nearly full, when the stall timer fires.
 */
export function onStallTimeout(context: Context): void {
  const { state } = context;
  const { stall, timers, options } = state;
  timers.stall = null;
  if (state.role !== 'leader' || !isStalled(state)) return;
  timers.stall = state.now + options.electionTimeoutMaxMs;
  if (state.leadershipTransfer !== null) return;
  const cause = impairmentOf(stall);
  const isDispensable = othersCanContinue(state, cause);
  const to = isDispensable ? bestTransferTarget(state, (progress) => isHealthyTarget(state, progress)) : null;
  if (to === null && isDispensable && cause === 'storage' && state.progress.some(isWaitingForLeaderDisk)) {
    increaseBackoff(state);
    stepDownAndYield(context, 'its storage is stalled, and peers are waiting for data from it');
    return;
  }
  if (to === null) {
    // Report once per stall that no peer can take over leadership. Do not report it before a quorum has
    // answered a heartbeat, because a newly elected leader does not know yet which peers are reachable.
    if (!stall.told && state.quorumConfirmedAt !== null) {
      emit(context, { kind: 'no-transfer-target', stalled: cause });
      stall.told = true;
    }
    return;
  }
  increaseBackoff(state);
  // The stall timer, which triggers the next attempt to transfer leadership, is already set to the time at
  // which this attempt times out. Add the backoff, so that if this attempt fails, the leader waits the full
  // backoff before it tries again.
  timers.stall += stall.patienceMs;
  beginLeadershipTransfer(context, to, {
    thenStepDown: true,
    isNamed: false,
    reason: describeImpairment(cause),
  });
}

/** Ends the wait of a leader with a nearly full disk, if every voter in contact has reported since, and a quorum has space. */
export function endWaitForSpaceReports(state: RaftState): void {
  const { timers, now } = state;
  if (!state.stall.diskNearlyFull || timers.stall === null) return;
  const configuration = currentConfiguration(state);
  const present = state.progress.filter(
    ({ member }) => isVoter(configuration, member) && isInContact(state, member),
  );
  if (present.some((progress) => reportOf(state, progress) === undefined)) return;
  // A peer whose disk is nearly full reports that it is unable, possibly before its heartbeat response tells why.
  const able = present.filter(
    (one) => reportsFreeSpace(one) && fitnessOfPeer(state, one).grade !== Grade.unable,
  );
  if (isQuorum(configuration, (voter) => able.some(({ member }) => sameMember(member, voter))))
    timers.stall = Math.min(timers.stall, now + currentBackoffMs(state));
}

const isWaitingForLeaderDisk = ({ loading, transfer }: Progress): boolean =>
  loading !== null || (transfer?.loading ?? null) !== null;

function impairmentOf({ storageStalled, stateMachineStalled, isolated }: StallState): Impairment {
  if (storageStalled) return 'storage';
  if (isolated) return 'divergence';
  return stateMachineStalled ? 'state-machine' : 'disk-space';
}

/**
 * Returns whether the other replicas could elect a leader and commit entries after this stalled leader steps
 * down. They always can if only the leader's state machine is impaired, because it can then still vote and
 * write to its disk.
 */
function othersCanContinue(state: RaftState, cause: Impairment): boolean {
  if (cause === 'state-machine' || cause === 'divergence') return true;
  if (cause === 'disk-space') return othersHaveSpace(state);
  return isQuorum(
    currentConfiguration(state),
    (member) => !sameMember(member, state.self) && isInContact(state, member),
  );
}

/**
 * Returns whether a stalled leader may transfer leadership to this peer, because the peer is known not to
 * share the leader's disk problem. A leader with stalled storage requires that the peer has persisted an
 * entry that the leader is still writing. A leader with a nearly full disk appends no entries and may have no
 * such write. For it, a peer that reports free space is enough, provided that a quorum of peers has free
 * space.
 */
function isHealthyTarget(state: RaftState, progress: Progress): boolean {
  const { storageStalled, diskNearlyFull } = state.stall;
  if (fitnessOfPeer(state, progress).grade === Grade.unable) return false;
  if (diskNearlyFull && !reportsFreeSpace(progress)) return false;
  if (!storageStalled || (diskNearlyFull && othersHaveSpace(state))) return true;
  return hasPersistedPendingEntry(state, progress);
}

/**
 * Returns whether the peer has persisted an entry that the leader's storage is still writing, which shows
 * that the peer's disk worked after the leader's disk stalled.
 *
 * A leader's pending entries all belong to its own term, because its vote was durable before it became leader
 * and writes complete in order. It sends them to its peers in the same `takeEffects()` call that issues its
 * own write. So the peer must have persisted the entry after the leader's oldest unfinished write began.
 *
 * The argument uses no clock, so it holds even if the process was paused, and needs no new acknowledgement.
 * `durable.index` cannot replace the pending index, because storing a snapshot also raises it.
 */
function hasPersistedPendingEntry(state: RaftState, { matchIndex }: Progress): boolean {
  const pendingIndex = firstPendingWriteIndex(state);
  return pendingIndex !== null && matchIndex >= pendingIndex;
}
