import type { Clock, TimerHandle } from '../../doors/clock.ts';
import { type Place, Row } from '../row.ts';

/** Whoever waits for a timer. */
export interface Timed {
  onDue(): void;
}

/** What a request asks of a clock. */
export interface Timers {
  setTimer(delayMs: number, timed: Timed): TimerHandle;
  clearTimer(handle: TimerHandle): void;
}

/** One of the clock for each. */
export function ownTimers(clock: Pick<Clock, 'setTimer' | 'clearTimer'>): Timers {
  return {
    setTimer: (delayMs, timed) => clock.setTimer(delayMs, () => timed.onDue()),
    clearTimer: (handle) => clock.clearTimer(handle),
  };
}

/**
 * Timers for requests. Nearly all have the same time, and end long before it is over: they wait in one row behind one timer of
 * the clock, since one of its own costs a request more than all the rest of it. Other times have their own.
 */
export class CommonTimer implements Timers {
  readonly #clock: Clock;
  readonly #others: Timers;
  readonly #commonMs: number;
  /** In the order in which they are due: all wait for as long. */
  readonly #row = new Row<Waiting>();
  /** Left running when the row is empty: the next request begins soon, and finds it. */
  #timer: TimerHandle | null = null;
  #isStopped = false;

  constructor(clock: Clock, commonMs: number) {
    this.#clock = clock;
    this.#others = ownTimers(clock);
    this.#commonMs = commonMs;
  }

  setTimer(delayMs: number, timed: Timed): TimerHandle {
    if (delayMs !== this.#commonMs) return this.#others.setTimer(delayMs, timed);
    const waiting = new Waiting(this.#row, this.#clock.now() + delayMs, timed);
    if (this.#timer === null) this.#arm(delayMs);
    return waiting;
  }

  clearTimer(handle: TimerHandle): void {
    if (!(handle instanceof Waiting)) {
      this.#others.clearTimer(handle);
      return;
    }
    this.#row.leave(handle.place);
    if (this.#isStopped) this.#disarmIfEmpty();
  }

  /** No more requests will come: once those that wait have ended, nothing is left that keeps the process. */
  stop(): void {
    this.#isStopped = true;
    this.#disarmIfEmpty();
  }

  #arm(delayMs: number): void {
    this.#timer = this.#clock.setTimer(delayMs, () => this.#onTimer());
  }

  #onTimer(): void {
    const now = this.#clock.now();
    for (let place = this.#row.first; place !== null; place = this.#row.first) {
      const waiting = place.value;
      if (waiting.dueAt > now) {
        this.#arm(waiting.dueAt - now);
        return;
      }
      this.#row.leave(place);
      waiting.timed.onDue();
    }
    // Only now: what one of them began finds its place in the row.
    this.#timer = null;
  }

  #disarmIfEmpty(): void {
    if (this.#row.first !== null || this.#timer === null) return;
    this.#clock.clearTimer(this.#timer);
    this.#timer = null;
  }
}

class Waiting implements TimerHandle {
  readonly timer = null;
  readonly dueAt: number;
  readonly timed: Timed;
  readonly place: Place<Waiting>;

  constructor(row: Row<Waiting>, dueAt: number, timed: Timed) {
    this.dueAt = dueAt;
    this.timed = timed;
    this.place = row.join(this);
  }
}
