import { type SliceClock, Slices } from '../../platform/slices.ts';

/** Something that has work to do, such as settling a promise. `wake` must not throw. */
export interface Sleeper {
  wake(): void;
}

/**
 * Wakes viewers in order, in slices. A viewer's own code, such as its rendering, runs in promise continuations. This class lets
 * those run after each viewer, so that their time counts toward the slice.
 */
export class Wakeups {
  readonly #slices: Slices;
  readonly #due = new Set<Sleeper>();
  #isRunning = false;

  constructor(clock: SliceClock) {
    this.#slices = new Slices(clock);
  }

  /** Calls `wake` once, at the end of this event-loop turn or later. */
  add(sleeper: Sleeper): void {
    this.#due.add(sleeper);
    if (!this.#isRunning) void this.#wakeAll();
  }

  async #wakeAll(): Promise<void> {
    this.#isRunning = true;
    await this.#slices.next();
    for (const sleeper of this.#due) {
      this.#due.delete(sleeper);
      sleeper.wake();
      await (this.#slices.isOver() ? this.#slices.next() : undefined);
    }
    this.#isRunning = false;
  }
}
