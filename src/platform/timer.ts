import type { Clock, TimerHandle } from './clock.ts';
import { onAbort } from './on-abort.ts';

type TimerClock = Pick<Clock, 'setTimer' | 'clearTimer'>;

/** A restartable timer. It has at most one pending callback. */
export class Timer {
  readonly #clock: TimerClock;
  #handle: TimerHandle | null = null;

  constructor(clock: TimerClock) {
    this.#clock = clock;
  }

  /** Whether a callback is pending. This is already false while the callback runs. */
  get isRunning(): boolean {
    return this.#handle !== null;
  }

  /** Calls `callback` after `delayMs` milliseconds, in place of any pending callback. */
  start(delayMs: number, callback: () => void): void {
    this.stop();
    this.#handle = this.#clock.setTimer(delayMs, () => {
      this.#handle = null;
      callback();
    });
  }

  /** Like `start`, but leaves a running timer alone. */
  startIfIdle(delayMs: number, callback: () => void): void {
    if (this.#handle === null) this.start(delayMs, callback);
  }

  /** Cancels the pending callback, if there is one. */
  stop(): void {
    if (this.#handle !== null) this.#clock.clearTimer(this.#handle);
    this.#handle = null;
  }
}

/**
 * Resolves after `delayMs` milliseconds, or as soon as `signal` is aborted, even if it already was. It never
 * rejects, so a caller that must fail on an abort calls `signal.throwIfAborted()` afterwards.
 */
export function sleep(clock: TimerClock, delayMs: number, signal?: AbortSignal): Promise<void> {
  if (signal?.aborted) return Promise.resolve();
  return new Promise((resolve) => {
    const wake = (): void => {
      clock.clearTimer(timer);
      stopListening();
      resolve();
    };
    const timer = clock.setTimer(delayMs, wake);
    const stopListening = onAbort(signal, wake);
  });
}
