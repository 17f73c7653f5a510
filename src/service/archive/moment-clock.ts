import type { Clock } from '../../platform/clock.ts';
import type { Moment } from './format.ts';

/** A clock that is slewed, or stepped by less than this, has not jumped. */
const JUMP_MS_MIN = 2000;

/** Dates the moments of an archive. */
export class MomentClock {
  readonly #clock: Clock;
  readonly #runOffsetMs: number;
  #wallOffsetMs: number;
  #lastDate: number;

  /** @param last - The latest moment in the folder. The time since then, in which no archive has run, does not count as `runMs`. */
  constructor(clock: Clock, last: Pick<Moment, 'date' | 'runMs'>) {
    this.#clock = clock;
    this.#runOffsetMs = last.runMs - clock.now();
    this.#wallOffsetMs = clock.wall() - clock.now();
    this.#lastDate = last.date;
  }

  get runMs(): number {
    return Math.floor(this.#runOffsetMs + this.#clock.now());
  }

  /**
   * Dates grow unless the clock has jumped. A date is only ever rounded up, which keeps the promise that its moment holds nothing later.
   *
   * @returns `jumpMs` is 0 unless the clock has jumped since the previous call, or is behind the latest moment of the folder.
   */
  read(): Pick<Moment, 'date' | 'runMs'> & { readonly jumpMs: number } {
    const wall = this.#clock.wall();
    const offsetMs = wall - this.#clock.now();
    const steps = [offsetMs - this.#wallOffsetMs, Math.min(0, wall - this.#lastDate)];
    const jumpMs = steps.find((ms) => Math.abs(ms) >= JUMP_MS_MIN) ?? 0;
    this.#wallOffsetMs = offsetMs;
    this.#lastDate = Math.max(Math.ceil(wall), jumpMs === 0 ? this.#lastDate + 1 : 0);
    return { date: this.#lastDate, runMs: this.runMs, jumpMs };
  }
}
