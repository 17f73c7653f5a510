import type { Context } from '../context.ts';
import { drop, send } from '../context.ts';
import type { ReplicaId } from '../identity.ts';
import { sameMember } from '../identity.ts';
import type { Configuration } from '../membership/configuration.ts';
import { currentConfiguration } from '../membership/membership.ts';
import { quorumValue } from '../membership/quorum.ts';
import type { HeartbeatResponse } from '../message.ts';
import { proveStamps, recordFreshness, recordStamp } from '../reads/freshness.ts';
import { holdOffEnd } from '../reads/lease.ts';
import type { RaftState } from '../state.ts';
import { progressOf } from './progress.ts';
import { onAcknowledged } from './replication.ts';
import { detectRepeatedBoot } from './rollback-detection.ts';
import { onTransferRound } from './snapshot-transfer.ts';

/**
 * Sends a round of heartbeats. Heartbeats keep followers from campaigning, and the responses confirm that
 * this replica is still the leader (CheckQuorum, dissertation 6.2). Rounds are numbered, so a response proves
 * contact as of the time its round was *sent*, no matter how long the response was delayed.
 */
export function sendHeartbeats(context: Context): void {
  const { state } = context;
  removeDepartedPeers(state);
  state.lastRound += 1;
  state.rounds.push({ round: state.lastRound, sentAt: state.now });
  pruneOldRounds(state);
  for (const { member, matchIndex, departing, provenFreshness } of state.progress) {
    // A heartbeat has no consistency check, so it must not commit entries that the receiver is not known to
    // have.
    const leaderCommit = state.commitIndex < matchIndex ? state.commitIndex : matchIndex;
    send(context, member, {
      kind: 'Heartbeat',
      term: state.hardState.term,
      round: state.lastRound,
      leaderCommit,
      freshness: provenFreshness,
    });
    if (departing !== null && leaderCommit >= departing.index) departing.toldRound ??= state.lastRound;
  }
  // Do not reset a running heartbeat timer. Heartbeat rounds for reads are sent in addition to the periodic
  // ones. Otherwise a steady stream of reads would keep the timer from firing, and it also drives other work,
  // such as resending TimeoutNow.
  if (state.progress.length === 0) state.timers.heartbeat = null;
  else state.timers.heartbeat ??= state.now + state.options.heartbeatIntervalMs;
  confirmQuorum(context);
}

/** Handles a heartbeat response. The caller has checked that its term is the current term. */
export function handleHeartbeatResponse(context: Context, from: ReplicaId, message: HeartbeatResponse): void {
  const { state } = context;
  if (state.role !== 'leader') {
    drop(context, from.id, 'unexpected-in-role');
    return;
  }
  const progress = progressOf(state, from);
  if (progress === undefined) {
    drop(context, from.id, 'not-a-member');
    return;
  }
  if (message.round > state.lastRound || message.verifiedIndex > state.log.lastIndex) {
    drop(context, from.id, 'malformed');
    return;
  }
  onAcknowledged(context, progress, message);
  if (message.round <= progress.answeredRound) return;

  progress.answeredRound = message.round;
  detectRepeatedBoot(state, progress, from.boot, message);
  progress.nearlyFull = message.nearlyFull ?? false;
  const sentAt = roundSentAt(state, message.round);
  if (sentAt !== null) {
    progress.contactAt = sentAt;
    progress.promisedUntil = holdOffEnd(state, sentAt, message.promiseMs);
  }
  confirmQuorum(context);
  recordStamp(state, progress, { boot: from.boot, stamp: message.stamp });

  // Entries sent before this round that have not arrived may be lost. They may also still be on a slow link,
  // where heartbeats can overtake them, so they are only marked as in doubt and checked with a probe. Without
  // this, a flow-control window that was lost entirely would stay full forever.
  const { round, verifiedIndex } = message;
  const isProbeInFlight = progress.probeRound !== null && progress.probeRound >= round;
  if (!isProbeInFlight) progress.probeRound = null;
  if (progress.mode === 'snapshot') onTransferRound(progress, round);
  else if (progress.mode === 'replicate') {
    progress.inDoubt = progress.inflight.some((sent) => sent.round < round && sent.lastIndex > verifiedIndex);
  } else if (!isProbeInFlight) progress.inDoubt = true;
}

/**
 * Returns the latest heartbeat round that a quorum has acknowledged, or 0 if there is none. The leader counts
 * as acknowledging every round.
 */
export function confirmedRound(state: RaftState): number {
  return roundConfirmedBy(state, currentConfiguration(state));
}

/**
 * Returns the send time of the latest round that a quorum of `configuration` has acknowledged, or null if it
 * is unknown.
 */
export function confirmedRoundSentAt(state: RaftState, configuration: Configuration): number | null {
  return roundSentAt(state, roundConfirmedBy(state, configuration));
}

function roundConfirmedBy(state: RaftState, configuration: Configuration): number {
  return quorumValue(configuration, (member) => {
    if (sameMember(member, state.self)) return state.lastRound;
    return progressOf(state, member)?.answeredRound ?? 0;
  });
}

/**
 * Returns the send time of a heartbeat round, or null if the round precedes a clock anomaly or is too old to
 * prove anything.
 */
export function roundSentAt({ rounds }: RaftState, round: number): number | null {
  const first = rounds[0];
  return first === undefined ? null : (rounds[round - first.round]?.sentAt ?? null);
}

/**
 * Discards the send times of heartbeat rounds older than `electionTimeoutMaxMs`, because a response to such a
 * round no longer proves recent contact. The times are removed in batches, because linearizable reads start
 * additional rounds, so the list can be long.
 */
function pruneOldRounds({ rounds, now, options }: RaftState): void {
  const before = now - options.electionTimeoutMaxMs;
  if ((rounds[rounds.length >> 1]?.sentAt ?? now) >= before) return;
  const kept = rounds.findIndex(({ sentAt }) => sentAt >= before);
  rounds.splice(0, kept < 0 ? rounds.length : kept);
}

function confirmQuorum(context: Context): void {
  const { state } = context;
  const round = confirmedRound(state);
  proveStamps(state, round);
  const confirmedAt = roundSentAt(state, round);
  if (confirmedAt !== null && (state.quorumConfirmedAt === null || confirmedAt > state.quorumConfirmedAt)) {
    state.quorumConfirmedAt = confirmedAt;
    if (state.commitIndex >= state.termStartIndex) {
      recordFreshness(state, { at: confirmedAt, index: state.commitIndex });
    }
  }
  if (state.timers.quorum === null || state.quorumConfirmedAt === null) return;
  const due = state.quorumConfirmedAt + state.options.electionTimeoutMinMs;
  if (due > state.timers.quorum) state.timers.quorum = due;
}

/**
 * Makes the leader stop sending to members that were removed from the configuration, once they have
 * acknowledged their removal or the time allowed for that has passed.
 */
function removeDepartedPeers(state: RaftState): void {
  if (state.progress.every(({ departing }) => departing === null)) return;
  state.progress = state.progress.filter(({ departing, answeredRound }) => {
    if (departing === null) return true;
    const knowsOfRemoval = departing.toldRound !== null && answeredRound >= departing.toldRound;
    return !knowsOfRemoval && state.now < departing.until;
  });
}
