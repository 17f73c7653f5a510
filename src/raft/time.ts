import type { Context } from './context.ts';
import { emit } from './context.ts';
import { armElectionTimer } from './election/election-timer.ts';
import { becomeFollower } from './election/roles.ts';
import type { ClockAnomaly } from './event.ts';
import { InvariantViolation } from './invariant-violation.ts';
import { extendCatchUpDeadlines } from './membership/catch-up.ts';
import { canLeadAlone } from './membership/membership.ts';
import { ageFreshness, invalidateFreshness } from './reads/freshness.ts';
import { dropLease } from './reads/lease.ts';
import type { RaftState } from './state.ts';
import { earliest } from './timers.ts';

/**
 * Advances the Raft core's time to `now`, the clock reading passed in by its caller. Detects two clock
 * anomalies: a backward step, and a reading long after a timer was due.
 */
export function advanceTime(context: Context, now: number): void {
  const { state } = context;
  if (!Number.isFinite(now))
    throw new InvariantViolation(`the clock returned ${now}, which is not a finite time`);
  const time = now + state.clockOffsetMs;
  if (time < state.now) {
    const byMs = state.now - time;
    // A difference that is too small to change the offset is the rounding error of an earlier correction. It would be
    // found again at every input, and each anomaly makes a heartbeat due, so the caller would spin.
    if (state.clockOffsetMs + byMs === state.clockOffsetMs) return;
    state.clockOffsetMs += byMs;
    onClockAnomaly(context, 'backward', byMs);
    return;
  }
  if (state.rests) {
    skipQuiescentTime(state, time - state.now);
    state.now = time;
    return;
  }
  const due = earliest(state.timers);
  const pausedMs = due === null ? 0 : time - Math.max(due, state.now);
  state.now = time;
  if (pausedMs > state.options.clockGapMs) onClockAnomaly(context, 'gap', pausedMs);
  else if (state.expectsPauses && pausedMs > 0) extendTimeouts(state, pausedMs);
}

/**
 * Handles the wall clock advancing `byMs` more than the monotonic clock. The monotonic clock stops while a
 * machine is suspended, so the lease, peer contact times and staleness bounds are all aged by `byMs`.
 * Timeouts and promises not to vote stay on the monotonic clock, which only makes them last longer.
 *
 * A difference above `clockGapMs`, in either direction, is far more than normal drift. It is treated as a
 * clock anomaly, which discards the lease, contact times and staleness bounds.
 */
export function onClocksDiverged(context: Context, byMs: number): void {
  const { state } = context;
  if (Math.abs(byMs) > state.options.clockGapMs) onClockAnomaly(context, 'wall-divergence', byMs);
  else if (byMs > 0) ageTimeProofs(state, byMs);
}

/**
 * Handles a clock anomaly conservatively. The replica abandons any campaign and does not vote for
 * `electionTimeoutMinMs`. A leader must confirm its leadership again, but does not step down because of the
 * anomaly alone.
 *
 * After a backward step or a wall clock divergence, the elapsed time is unknown, so the lease and other
 * time-based proofs are discarded. After a gap (an input long after a timer was due) they are kept. Either
 * the process was paused while its clock ran, or the clock jumped forward. In both cases the clock does not
 * underestimate the elapsed time, so a lease that still appears valid is valid.
 */
function onClockAnomaly(context: Context, anomaly: ClockAnomaly, byMs: number): void {
  const { state } = context;
  const { timers, now } = state;
  const { electionTimeoutMinMs } = state.options;
  state.clockAnomalies += 1;
  emit(context, { kind: 'clock-anomaly', anomaly, byMs });

  if (anomaly === 'gap') extendTimeouts(state, byMs);
  else invalidateTimeProofs(state);
  if (timers.heartbeat !== null) timers.heartbeat = now;

  if (canLeadAlone(state)) return;
  state.silentUntil = now + electionTimeoutMinMs;
  if (state.role === 'pre-candidate' || state.role === 'candidate') {
    becomeFollower(context, state.hardState.term, 'a clock anomaly was detected');
  }
  armElectionTimer(context);
}

/**
 * Discards all evidence that depends on measuring elapsed time: the lease, peer contact times, staleness
 * bounds, and the send times of heartbeat rounds whose responses may still arrive.
 */
function invalidateTimeProofs(state: RaftState): void {
  state.rounds = [];
  state.quorumConfirmedAt = null;
  for (const progress of state.progress) progress.contactAt = null;
  dropLease(state);
  invalidateFreshness(state);
}

/**
 * Excludes the time that the group spent quiescent (idle, with heartbeats suspended) from timeouts and peer
 * contact times. The lease still expires on time.
 */
function skipQuiescentTime(state: RaftState, quiescentMs: number): void {
  extendTimeouts(state, quiescentMs);
  // The hosts have confirmed only the peers that were in contact. The others go on being absent.
  const since = state.now - state.options.electionTimeoutMinMs;
  for (const progress of state.progress)
    if (progress.contactAt !== null && progress.contactAt > since) progress.contactAt += quiescentMs;
}

function ageTimeProofs(state: RaftState, byMs: number): void {
  state.rounds = state.rounds.map(({ round, sentAt }) => ({ round, sentAt: sentAt - byMs }));
  if (state.quorumConfirmedAt !== null) state.quorumConfirmedAt -= byMs;
  for (const progress of state.progress) {
    if (progress.contactAt !== null) progress.contactAt -= byMs;
    if (progress.promisedUntil !== null) progress.promisedUntil -= byMs;
  }
  ageFreshness(state, byMs);
}

/**
 * Extends the timeouts by the time that this process was paused, since it could not receive responses
 * meanwhile. The timeouts are extended and not restarted: otherwise a process that runs only intermittently
 * would never time out, and could remain leader forever without a quorum.
 */
function extendTimeouts(state: RaftState, byMs: number): void {
  const { timers, change } = state;
  for (const known of state.boots) if (known.heardAt !== null) known.heardAt += byMs;
  if (state.leadingSince !== null) state.leadingSince += byMs;
  if (state.voteWait.storingSince !== null) state.voteWait.storingSince += byMs;
  if (timers.quorum !== null) timers.quorum += byMs;
  if (timers.leadershipTransfer !== null) timers.leadershipTransfer += byMs;
  if (timers.stall !== null) timers.stall += byMs;
  for (const progress of state.progress) {
    if (progress.transfer !== null) progress.transfer.progressAt += byMs;
    if (progress.recoveringAt !== null) progress.recoveringAt += byMs;
  }
  if (change === null) return;
  extendCatchUpDeadlines(change.catchUp, byMs);
  if (change.quorumBy !== null) change.quorumBy += byMs;
}
