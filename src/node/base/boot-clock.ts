import type { Clock, TimerHandle } from '../../platform/clock.ts';

const noTimer: TimerHandle = { timer: null };

/**
 * The clock for all components that live for one boot (one opening of the storage). It ignores new timers
 * once the boot has ended. An event listener can end the boot while the component that emitted the event is
 * still running, and a timer set afterwards would never be cleared and would keep the process alive.
 */
export class BootClock implements Clock {
  readonly #clock: Clock;
  #ended = false;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  now(): number {
    return this.#clock.now();
  }

  wall(): number {
    return this.#clock.wall();
  }

  setTimer(delayMs: number, callback: () => void): TimerHandle {
    return this.#ended ? noTimer : this.#clock.setTimer(delayMs, callback);
  }

  clearTimer(handle: TimerHandle): void {
    if (handle !== noTimer) this.#clock.clearTimer(handle);
  }

  endOfTurn(callback: () => void): void {
    this.#clock.endOfTurn(callback);
  }

  /**
   * Ignores new timers from now on. Existing timers must still be cleared by the components that set them.
   */
  end(): void {
    this.#ended = true;
  }
}
