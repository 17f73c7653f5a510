import type { Clock } from '../../platform/clock.ts';
import { sizes } from '../../platform/sizes.ts';

/**
 * A refusal lasts once it has recurred for this long, without a pause of `PAUSE_MS`. A restart takes less.
 */
const LASTING_MS = 30_000;
/** A refused dialler tries again sooner, even after a handshake that has timed out. */
const PAUSE_MS = 15_000;

/**
 * Tells the refusals that pass by themselves, such as those of a restart, from the same ones when they last.
 */
export class TemporaryRefusals {
  readonly #clock: Clock;
  /** When each refusal began and last occurred, least recent first. */
  readonly #runs = new Map<string, { readonly firstAt: number; readonly lastAt: number }>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /**
   * Records an occurrence of the refusal that `key` identifies, and returns whether it is still temporary.
   */
  record(key: string): boolean {
    const now = this.#clock.now();
    const run = this.#runs.get(key);
    const firstAt = run !== undefined && now - run.lastAt < PAUSE_MS ? run.firstAt : now;
    this.#runs.delete(key);
    this.#runs.set(key, { firstAt, lastAt: now });
    const [oldest = key] = this.#runs.keys();
    if (this.#runs.size > sizes.trackedRefusalsMax) this.#runs.delete(oldest);
    return now - firstAt < LASTING_MS;
  }
}
