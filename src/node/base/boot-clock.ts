import type { Clock, TimerHandle } from '../../platform/clock.ts';

const noTimer: TimerHandle = { timer: null };

/**
 * The clock for all components that live for one boot (one opening of the storage). When the boot ends, it cancels
 * its timers and ignores new ones. An event listener can end the boot while the component that emitted the event is
 * still running, and a timer set afterwards would keep the process alive.
 */
export class BootClock implements Clock {
  readonly now: Clock['now'];
  readonly wall: Clock['wall'];
  readonly endOfTurn: Clock['endOfTurn'];
  readonly slices: Clock['slices'];
  readonly #clock: Clock;
  readonly #timers = new Set<TimerHandle>();
  #ended = false;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.now = clock.now.bind(clock);
    this.wall = clock.wall.bind(clock);
    this.endOfTurn = clock.endOfTurn.bind(clock);
    this.slices = clock.slices;
  }

  setTimer(delayMs: number, callback: () => void): TimerHandle {
    if (this.#ended) return noTimer;
    const handle = this.#clock.setTimer(delayMs, () => {
      this.#timers.delete(handle);
      callback();
    });
    this.#timers.add(handle);
    return handle;
  }

  clearTimer(handle: TimerHandle): void {
    if (this.#timers.delete(handle)) this.#clock.clearTimer(handle);
  }

  end(): void {
    this.#ended = true;
    for (const handle of this.#timers) this.clearTimer(handle);
  }
}
