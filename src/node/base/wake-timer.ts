import type { Clock } from '../../platform/clock.ts';
import { Timer } from '../../platform/timer.ts';

/**
 * Wakes the replica at the Raft core's next deadline. The deadline moves with every message, usually later.
 * The timer is not reset in that case: it fires early, finds nothing due, and is set again.
 */
export class WakeTimer {
  readonly #clock: Clock;
  readonly #wake: () => void;
  readonly #timer: Timer;
  readonly #onFired: (() => void) | undefined;
  #firesAt = Number.POSITIVE_INFINITY;

  /** @param onFired - Called as soon as the timer fires, before `wake` follows at the end of the turn. */
  constructor(clock: Clock, wake: () => void, onFired?: () => void) {
    this.#timer = new Timer(clock);
    this.#clock = clock;
    this.#wake = wake;
    this.#onFired = onFired;
  }

  /** Ensures that `wake` is called no later than `deadline`. Does nothing if `deadline` is null. */
  arm(deadline: number | null): void {
    if (deadline === null || deadline >= this.#firesAt) return;
    this.#firesAt = deadline;
    this.#timer.start(Math.max(0, deadline - this.#clock.now()), () => {
      this.#firesAt = Number.POSITIVE_INFINITY;
      // Node runs timers before it polls sockets. Defer to the end of the event-loop turn, so that messages
      // that have already arrived, such as a leader's heartbeat, are handled before the timeout.
      this.#clock.endOfTurn(this.#wake);
      this.#onFired?.();
    });
  }

  disarm(): void {
    this.#timer.stop();
    this.#firesAt = Number.POSITIVE_INFINITY;
  }
}
