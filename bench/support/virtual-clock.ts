import { setImmediate as nextTurn } from 'node:timers/promises';
import type { Clock, TimerHandle } from '../../src/platform/clock.ts';

/** The clock's resolution. Timers are rounded up to it, which makes setting one take constant time. */
const STEP_MS = 10;

interface Timer {
  callback: (() => void) | null;
}

/** A clock that advances only when the process has nothing left to do, so that no timeout depends on load. */
export class VirtualClock implements Clock {
  #now = 0;
  readonly #timers = new Map<number, Timer[]>();
  readonly #endOfTurn: (() => void)[] = [];

  now(): number {
    return this.#now;
  }

  wall(): number {
    return this.#now;
  }

  setTimer(delayMs: number, callback: () => void): TimerHandle {
    const at = this.#now + Math.max(1, Math.ceil(delayMs / STEP_MS)) * STEP_MS;
    const timer: Timer = { callback };
    this.#timers.getOrInsert(at, []).push(timer);
    return { timer };
  }

  clearTimer({ timer }: TimerHandle): void {
    (timer as Timer).callback = null;
  }

  endOfTurn(callback: () => void): void {
    this.#endOfTurn.push(callback);
  }

  async advance(ms: number): Promise<void> {
    for (const end = this.#now + ms; this.#now < end;) {
      this.#now += STEP_MS;
      for (const timer of this.#timers.get(this.#now) ?? []) timer.callback?.();
      this.#timers.delete(this.#now);
      do {
        for (const callback of this.#endOfTurn.splice(0)) callback();
        await nextTurn();
      } while (this.#endOfTurn.length > 0);
    }
  }

  /** Advances the clock until the promise has settled. */
  async settle<T>(promise: Promise<T>): Promise<T> {
    let isSettled = false;
    const onSettled = (): void => {
      isSettled = true;
    };
    promise.then(onSettled, onSettled);
    while (!isSettled) await this.advance(STEP_MS);
    return promise;
  }
}
