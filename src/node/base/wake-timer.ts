import type { Clock, TimerHandle } from '../../platform/clock.ts';

/**
 * Wakes the replica at the Raft core's next deadline. The deadline moves with every message, usually later.
 * The timer is not reset in that case: it fires early, finds nothing due, and is set again.
 */
export class WakeTimer {
  readonly #clock: Clock;
  readonly #wake: () => void;
  #handle: TimerHandle | null = null;
  #firesAt = Number.POSITIVE_INFINITY;

  constructor(clock: Clock, wake: () => void) {
    this.#clock = clock;
    this.#wake = wake;
  }

  /** Ensures that `wake` is called no later than `deadline`. Does nothing if `deadline` is null. */
  arm(deadline: number | null): void {
    if (deadline === null || deadline >= this.#firesAt) return;
    this.disarm();
    this.#firesAt = deadline;
    this.#handle = this.#clock.setTimer(Math.max(0, deadline - this.#clock.now()), () => {
      this.#handle = null;
      this.#firesAt = Number.POSITIVE_INFINITY;
      // Node runs timers before it polls sockets. Defer to the end of the event-loop turn, so that messages
      // that have already arrived, such as a leader's heartbeat, are handled before the timeout.
      this.#clock.endOfTurn(this.#wake);
    });
  }

  disarm(): void {
    if (this.#handle !== null) this.#clock.clearTimer(this.#handle);
    this.#handle = null;
    this.#firesAt = Number.POSITIVE_INFINITY;
  }
}
