import type { Clock } from '../../platform/clock.ts';
import { Timer } from '../../platform/timer.ts';
import type { RaftState } from '../../raft/state.ts';
import { type BootService, Change } from '../base/service.ts';
import { type LeaderTerm, LeaderTime } from './leader-time.ts';
import type { SessionTable } from './session-table.ts';

/** The part of the core's state that `SessionStamps` reads. */
export type LeaderState = Pick<RaftState, 'role' | 'hardState' | 'appliedIndex' | 'termStartIndex'>;

export interface SessionStampsActions {
  table(): Pick<SessionTable, 'size' | 'timeMs' | 'timeStepMaxMs' | 'nextExpiryMs'>;
  /**
   * Appends one timestamp-only entry per timestamp to the leader's log, at once.
   *
   * @returns false if the Raft core refused the entries.
   */
  append(stampsMs: readonly number[]): boolean;
  /**
   * Whether commands are held back. They already have their timestamps, so the time that they wait is discarded,
   * and neither recorded nor deferred.
   */
  isPaused?(): boolean;
}

/**
 * The most time that the leader of a hosted group leaves unrecorded, in units of `timeStepMaxMs`: ten minutes
 * by default. This bounds both the entries that a command waits behind and the time lost when a leader fails.
 */
const DEFERRED_STEPS_MAX = 60;

/**
 * Timestamps the session entries that this replica proposes. These timestamps drive the clock by which
 * sessions expire, so an idle leader keeps it advancing with timestamp-only entries, one every
 * `timeStepMaxMs / 2`. It appends nothing while there are no sessions.
 *
 * Each of those entries would wake a quiescent group, so the leader of a hosted group only measures the time,
 * and records it when a session is due to expire. One entry advances the clock by at most `timeStepMaxMs`,
 * so the deferred time is recorded as a run of entries.
 *
 * A session must never expire early. A command marks its session as active at the table's time, so time that
 * passed before the command must not be recorded after it. `catchUp` therefore runs before every session
 * entry, and either records the deferred time or discards it. Discarded time only delays an expiry.
 */
export class SessionStamps implements BootService {
  readonly watches = Change.cluster | Change.records;
  readonly #clock: Clock;
  readonly #actions: SessionStampsActions;
  readonly #defers: boolean;
  readonly #time = new LeaderTime();
  #leaderTerm: LeaderTerm | null = null;
  readonly #timer: Timer;
  /** The last timestamp-only entry that this replica appended in its term. It may not be applied yet. */
  #appendedMs = 0;

  /** @param defers - True if the replica's group can become quiescent. */
  constructor(clock: Clock, actions: SessionStampsActions, { defers }: { readonly defers: boolean }) {
    this.#timer = new Timer(clock);
    this.#clock = clock;
    this.#actions = actions;
    this.#defers = defers;
  }

  /** Updates the timer for timestamp-only entries. `state` is null when the Raft core has stopped. */
  afterDrain(state: LeaderState | null): boolean {
    const leaderTerm = state === null ? null : leaderTermOf(state);
    if (leaderTerm?.term !== this.#leaderTerm?.term) this.#appendedMs = 0;
    this.#leaderTerm = leaderTerm;
    if (leaderTerm === null || this.#actions.table().size === 0) {
      this.#timer.stop();
      return false;
    }
    this.#estimate();
    if (!this.#timer.isRunning) this.#arm(this.#intervalMs);
    return true;
  }

  stop(): void {
    this.afterDrain(null);
  }

  /**
   * Returns the timestamp for a session entry proposed now, after catching up. If this replica is not the
   * leader it returns 0, which does not advance the clock by which sessions expire.
   */
  stamp(): number {
    return this.#leaderTerm === null ? 0 : this.#recordUpTo(this.#estimate());
  }

  /**
   * Brings the clock in the log up to date if it lags by `timeStepMaxMs / 2` or more. Call it before
   * appending session entries that another replica created, because they carry no time, and before
   * transferring leadership, because the next leader counts from the time in the log.
   */
  catchUp(): void {
    this.stamp();
  }

  get #intervalMs(): number {
    return this.#actions.table().timeStepMaxMs / 2;
  }

  /** The time that the session clock reaches once the entries that are known to be in the log are applied. */
  get #recordedMs(): number {
    return Math.max(this.#actions.table().timeMs, this.#appendedMs);
  }

  #estimate(): number {
    return this.#leaderTerm === null
      ? 0
      : this.#time.estimate(this.#clock.now(), this.#leaderTerm, this.#actions.table());
  }

  /** Returns the leader's estimate afterwards: `estimateMs`, or less if the lag had to be discarded. */
  #recordUpTo(estimateMs: number): number {
    const recordedMs = this.#recordedMs;
    const { size, timeStepMaxMs } = this.#actions.table();
    if (estimateMs - recordedMs < timeStepMaxMs / 2) return estimateMs;
    const isRecorded = size > 0 && this.#actions.isPaused?.() !== true;
    if (isRecorded && this.#actions.append(stepsBetween(recordedMs, estimateMs, timeStepMaxMs))) {
      this.#appendedMs = estimateMs;
      return estimateMs;
    }
    this.#time.discard(estimateMs - recordedMs);
    return recordedMs;
  }

  /** The timer runs even while the time is deferred, because `LeaderTime` needs regular samples. */
  #arm(delayMs: number): void {
    this.#timer.start(delayMs, () => {
      const estimateMs = this.#estimate();
      const lagMs = estimateMs - this.#recordedMs;
      const isEarly = lagMs > 0 && lagMs < this.#intervalMs;
      // Set the timer first. Appending can stop the replica, which must clear it.
      this.#arm(isEarly ? this.#intervalMs - lagMs : this.#intervalMs);
      const { nextExpiryMs, timeStepMaxMs } = this.#actions.table();
      const isOverdue = lagMs >= DEFERRED_STEPS_MAX * timeStepMaxMs;
      if (!this.#defers || estimateMs > nextExpiryMs || isOverdue || this.#actions.isPaused?.() === true)
        this.#recordUpTo(estimateMs);
    });
  }
}

/** Returns the timestamps that lead from `fromMs` (exclusive) to `toMs` (inclusive) in steps of `stepMs`. */
function stepsBetween(fromMs: number, toMs: number, stepMs: number): number[] {
  const length = Math.ceil((toMs - fromMs) / stepMs);
  return Array.from({ length }, (_, at) => Math.min(toMs, fromMs + (at + 1) * stepMs));
}

function leaderTermOf({ role, hardState, appliedIndex, termStartIndex }: LeaderState): LeaderTerm | null {
  return role === 'leader' ? { term: hardState.term, termApplied: appliedIndex >= termStartIndex } : null;
}
