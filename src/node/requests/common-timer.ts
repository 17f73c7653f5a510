import type { Clock, TimerHandle } from '../../doors/clock.ts';
import { type Place, Row } from '../row.ts';

/** An object that is notified when its timer fires. */
export interface Timed {
  onDue(): void;
}

/** The timer operations that a request needs. */
export interface Timers {
  setTimer(delayMs: number, timed: Timed): TimerHandle;
  clearTimer(handle: TimerHandle): void;
}

/** Returns `Timers` that use a separate clock timer for each request. */
export function ownTimers(clock: Pick<Clock, 'setTimer' | 'clearTimer'>): Timers {
  return {
    setTimer: (delayMs, timed) => clock.setTimer(delayMs, () => timed.onDue()),
    clearTimer: (handle) => clock.clearTimer(handle),
  };
}

/**
 * Timers for request timeouts. Nearly all requests have the same timeout and finish long before it expires,
 * so they wait in one queue behind a single clock timer. A timer per request would cost more than the rest of
 * the request. Requests with any other timeout get their own timer.
 */
export class CommonTimer implements Timers {
  readonly #clock: Clock;
  readonly #others: Timers;
  readonly #commonMs: number;
  /** The queued timers. All have the same delay, so insertion order is also expiry order. */
  readonly #row = new Row<Waiting>();
  /**
   * The shared clock timer. It keeps running when the queue empties, because the next request is likely to
   * reuse it soon.
   */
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

  /**
   * Signals that no more requests will start. Once the pending ones finish, the shared timer is cleared so
   * that it does not keep the process alive.
   */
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
    // Clear the handle last, so that a request started by an `onDue` callback joins the queue without setting
    // a second timer.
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
