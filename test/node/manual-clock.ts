import type { Clock, TimerHandle } from '../../src/platform/clock.ts';

/** A clock that advances only when the test calls `advance`. */
export class ManualClock implements Clock {
  #now = 1_000;
  #last = 0;
  readonly #timers = new Map<number, { at: number; callback: () => void }>();
  readonly #turns: (() => void)[] = [];

  now(): number {
    return this.#now;
  }

  wall(): number {
    return 1_700_000_000_000 + this.#now;
  }

  setTimer(delayMs: number, callback: () => void): TimerHandle {
    this.#last += 1;
    this.#timers.set(this.#last, { at: this.#now + delayMs, callback });
    return { timer: this.#last };
  }

  clearTimer(handle: TimerHandle): void {
    this.#timers.delete(handle.timer as number);
  }

  endOfTurn(callback: () => void): void {
    this.#turns.push(callback);
  }

  get timersSet(): number {
    return this.#timers.size;
  }

  endTurn(): void {
    for (const callback of this.#turns.splice(0)) callback();
  }

  /** Lets time pass as in a paused process. The timers that have become due then fire late. */
  pause(forMs: number): void {
    this.#now += forMs;
    this.advance(0);
  }

  /** Advances the time, and fires the timers that become due, in order. */
  advance(byMs: number): void {
    const until = this.#now + byMs;
    for (;;) {
      const due = [...this.#timers].filter(([, t]) => t.at <= until).sort(([, a], [, b]) => a.at - b.at)[0];
      if (due === undefined) break;
      this.#timers.delete(due[0]);
      this.#now = Math.max(this.#now, due[1].at);
      due[1].callback();
    }
    this.#now = until;
  }
}

/** A manual clock on which each turn ends at once, so that `advance` also runs what a timer defers. */
export class TurnlessClock extends ManualClock {
  override endOfTurn(callback: () => void): void {
    callback();
  }
}
