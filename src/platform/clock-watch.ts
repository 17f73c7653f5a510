import type { Clock } from './clock.ts';

/**
 * The wall clock has a resolution of one millisecond, so two clocks that run at the same rate can appear to
 * differ by this much. A larger difference counts as divergence.
 */
const ROUNDING_MS = 2;

/**
 * Detects divergence between the wall clock and the monotonic clock, which means that the machine was
 * suspended or a clock was set. It is checked before every use of the time, because the machine can be
 * suspended between any two uses.
 */
export class ClockWatch {
  readonly #clock: Clock;
  /**
   * The offset of the wall clock from the monotonic clock against which jumps are measured: the smallest
   * offset seen since a forward jump was last reported. Increases that are too small to report do not move
   * it, so many short suspensions of the machine add up and are detected.
   */
  #wallAhead: number;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#wallAhead = clock.wall() - clock.now();
  }

  /**
   * Returns how many milliseconds the wall clock has gained on the monotonic clock since divergence was last
   * reported. The result is negative if the wall clock moved backwards, and 0 if the clocks agree.
   *
   * @param now - The monotonic time, read immediately before this call.
   */
  divergenceMs(now: number): number {
    const byMs = this.#clock.wall() - now - this.#wallAhead;
    if (byMs >= 0 && byMs <= ROUNDING_MS) return 0;
    this.#wallAhead += byMs;
    return byMs;
  }
}

/**
 * Measures the time since its creation, including suspensions of the machine, during which the monotonic clock can
 * stop. A wall clock that is set forward looks like a suspension. One that is set back and then corrected adds nothing.
 */
export class Stopwatch {
  /** The time of the monotonic clock at the start. */
  readonly startedAt: number;
  readonly #clock: Clock;
  readonly #wallAhead: number;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.startedAt = clock.now();
    this.#wallAhead = clock.wall() - this.startedAt;
  }

  get elapsedMs(): number {
    return this.#clock.now() - this.startedAt + this.suspendedMs;
  }

  /** The net gain of the wall clock on the monotonic clock, or 0 if it has not gained. */
  get suspendedMs(): number {
    const gainMs = this.#clock.wall() - this.#clock.now() - this.#wallAhead;
    return gainMs > ROUNDING_MS ? gainMs : 0;
  }
}
