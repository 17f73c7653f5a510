import type { TimedMeta } from '../../index.ts';
import { sizes } from '../../platform/sizes.ts';
import { type SliceClock, Slices } from '../../platform/slices.ts';

/** A job that yields the number of keys, leases or lock requests that it has just handled. */
export type Steps<Result = void> = Generator<number, Result>;

/** Runs a small job at once, and the rest of a larger one in slices. Queries and commands wait for a call's promise. */
export function runSteps<Result>(clock: SliceClock, steps: Steps<Result>): Result | Promise<Result> {
  for (let work = 0; work < sizes.coordinationWorkAtOnce;) {
    const step = steps.next();
    if (step.done === true) return step.value;
    work += step.value;
  }
  const slices = new Slices(clock);
  return slices.next().then(() => slices.run(steps));
}

/**
 * Bounds the keys and lock requests that one log entry removes or grants, from version 2 on. Slices keep the event loop
 * running during a long entry, but every renewal would still wait behind it. So the state machine leaves the remaining
 * work to timers, which fire in later entries.
 *
 * The count starts again with each entry, so it is the same on every replica, and snapshots need not hold it.
 */
export class EntryBudget {
  #index = 0;
  #left = Number.POSITIVE_INFINITY;

  get left(): number {
    return Math.max(0, this.#left);
  }

  /** Called before each call of the state machine. One entry can fire many timers. */
  enter({ index, version = 1 }: TimedMeta, workMax: number): void {
    if (index !== this.#index) this.#left = version >= 2 ? workMax : Number.POSITIVE_INFINITY;
    this.#index = index;
  }

  /** Removes the bound for the rest of the entry. */
  lift({ index }: TimedMeta): void {
    this.#index = index;
    this.#left = Number.POSITIVE_INFINITY;
  }

  spend(work: number): void {
    this.#left -= work;
  }

  /** Sets the timer that continues the work. With a delay of 0, it would fire in the same entry. */
  postpone(timer: string, meta: TimedMeta): void {
    meta.timers.set(timer, 1);
  }
}
