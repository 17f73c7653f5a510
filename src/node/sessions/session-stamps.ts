import type { Clock, TimerHandle } from '../../platform/clock.ts';
import type { RaftState } from '../../raft/state.ts';
import { type LeaderTerm, LeaderTime } from './leader-time.ts';
import type { SessionTable } from './session-table.ts';

/** The part of the core's state that `SessionStamps` reads. */
export type LeaderState = Pick<RaftState, 'role' | 'hardState' | 'appliedIndex' | 'termStartIndex'>;

/**
 * Timestamps the session entries that this replica proposes. These timestamps drive the clock by which
 * sessions expire, so an idle leader keeps it advancing by proposing a timestamp-only entry every
 * `timeStepMaxMs / 2`. It proposes nothing while there are no sessions.
 */
export class SessionStamps {
  readonly #clock: Clock;
  readonly #table: () => Pick<SessionTable, 'size' | 'timeMs' | 'timeStepMaxMs'>;
  readonly #propose: (stampMs: number) => void;
  readonly #time = new LeaderTime();
  #leaderTerm: LeaderTerm | null = null;
  #timer: TimerHandle | null = null;
  #stampedAt = 0;

  /** @param propose - Proposes an entry that contains only this timestamp. */
  constructor(
    clock: Clock,
    table: () => Pick<SessionTable, 'size' | 'timeMs' | 'timeStepMaxMs'>,
    propose: (stampMs: number) => void,
  ) {
    this.#clock = clock;
    this.#table = table;
    this.#propose = propose;
  }

  /**
   * Updates the timer for timestamp-only entries from the Raft core's state. Called after each batch of the
   * core's effects, and with null when the core has stopped.
   */
  afterDrain(state: LeaderState | null): void {
    this.#leaderTerm = state === null ? null : leaderTermOf(state);
    if (this.#leaderTerm === null || this.#table().size === 0) {
      this.#disarm();
      return;
    }
    this.#time.estimate(this.#clock.now(), this.#leaderTerm, this.#table());
    if (this.#timer === null) this.#arm(this.#intervalMs);
  }

  /**
   * Returns the timestamp for a session entry proposed now. If this replica is not the leader it returns 0,
   * which does not advance the clock by which sessions expire.
   */
  stamp(): number {
    this.#stampedAt = this.#clock.now();
    return this.#leaderTerm === null
      ? 0
      : this.#time.estimate(this.#stampedAt, this.#leaderTerm, this.#table());
  }

  get #intervalMs(): number {
    return this.#table().timeStepMaxMs / 2;
  }

  #arm(delayMs: number): void {
    this.#timer = this.#clock.setTimer(delayMs, () => {
      this.#timer = null;
      const idleMs = this.#clock.now() - this.#stampedAt;
      if (idleMs < this.#intervalMs && idleMs >= 0) {
        this.#arm(this.#intervalMs - idleMs);
      } else {
        this.#propose(this.stamp());
        this.#arm(this.#intervalMs);
      }
    });
  }

  #disarm(): void {
    if (this.#timer !== null) this.#clock.clearTimer(this.#timer);
    this.#timer = null;
  }
}

function leaderTermOf({ role, hardState, appliedIndex, termStartIndex }: LeaderState): LeaderTerm | null {
  return role === 'leader' ? { term: hardState.term, termApplied: appliedIndex >= termStartIndex } : null;
}
