import type { Clock, SliceScheduler } from './clock.ts';

/** The part of a `Clock` that sliced work needs. */
export type SliceClock = Pick<Clock, 'now' | 'endOfTurn' | 'slices'>;

/** How long work runs before it yields. This is far less than a heartbeat interval, and far more than a yield costs. */
export const SLICE_MS = 10;

/**
 * Divides one long job into slices of about 10 ms, and lets the event loop run between them. Kontiki shares the event
 * loop with the application, and a leader that sends no heartbeats is replaced, so all work whose size users control
 * runs this way.
 *
 * Any `Clock` is enough. The job asks `isOver()` after each step, so every slice makes progress:
 *
 * ```ts
 * const slices = new Slices(clock);
 * for (const item of items) {
 *   handle(item);
 *   if (slices.isOver()) await slices.next();
 * }
 * ```
 *
 * Code that uses callbacks keeps one instance, calls `begin()` when new work arrives, and continues with
 * `later(callback)`. Anything may have changed between two slices, including that the job's owner was closed.
 *
 * Virtual time does not advance while code runs, so a simulated clock ends slices after a number of steps instead
 * (`SliceScheduler.stepsMax`). A clock that wraps another one must pass its `slices` on.
 */
export class Slices {
  readonly #clock: SliceClock;
  #endsAt = 0;
  #stepsLeft = 0;

  /**
   * Returns the slices of a job that many groups may start in the same turn, such as a snapshot. Its first slice is
   * very short, because only the later ones share the turn with other jobs.
   */
  static inBackground(clock: SliceClock): Slices {
    const slices = new Slices(clock);
    slices.begin(BACKGROUND_START_MS);
    return slices;
  }

  /** Begins the first slice. */
  constructor(clock: SliceClock) {
    this.#clock = clock;
    this.begin();
  }

  /** Begins a slice now, without yielding. `later` and `next` do this themselves. */
  begin(sliceMs: number = SLICE_MS): void {
    this.#endsAt = this.#clock.now() + sliceMs;
    this.#stepsLeft = this.#clock.slices?.stepsMax ?? STEPS_UNLIMITED;
  }

  /** Counts a step, and returns whether the job must yield. This reads the clock, which takes about 50 ns. */
  isOver(): boolean {
    this.#stepsLeft -= 1;
    return this.#stepsLeft <= 0 || this.#clock.now() >= this.#endsAt;
  }

  /** Calls `callback` at the beginning of the job's next slice, after the event loop has polled for I/O. */
  later(callback: () => void): void {
    const resume = (sliceMs?: number): void => {
      this.begin(sliceMs);
      callback();
    };
    const scheduler = this.#clock.slices;
    if (scheduler === undefined) this.#clock.endOfTurn(() => resume());
    else scheduler.schedule(resume);
  }

  /** Resolves at the beginning of the job's next slice. */
  next(): Promise<void> {
    return new Promise((resolve) => this.later(resolve));
  }

  /** Runs a generator that yields after each step, and resolves with the value that it returns. */
  async run<Result>(steps: Iterator<unknown, Result>): Promise<Result> {
    return this.complete(steps);
  }

  /** Like `run`, but returns a promise only if the steps do not fit into the current slice. */
  complete<Result>(steps: Iterator<unknown, Result>): Result | Promise<Result> {
    const step = this.#advance(steps);
    return step.done === true ? step.value : this.#continue(steps);
  }

  async #continue<Result>(steps: Iterator<unknown, Result>): Promise<Result> {
    for (;;) {
      await this.next();
      const step = this.#advance(steps);
      if (step.done === true) return step.value;
    }
  }

  #advance<Result>(steps: Iterator<unknown, Result>): IteratorResult<unknown, Result> {
    for (;;) {
      const step = steps.next();
      if (step.done === true || this.isOver()) return step;
    }
  }
}

/**
 * Starts an asynchronous task for each item, a few per turn, and resolves once all have settled. The tasks are counted
 * instead of timed, because most of their work happens after `start` has returned.
 */
export async function settleInSlices<Item>(
  clock: SliceClock,
  items: readonly Item[],
  start: (item: Item) => Promise<unknown>,
): Promise<PromiseSettledResult<unknown>[]> {
  const batches: Promise<PromiseSettledResult<unknown>[]>[] = [];
  for (let from = 0; from < items.length; from += TASKS_PER_TURN) {
    if (from > 0) await new Slices(clock).next();
    batches.push(Promise.allSettled(items.slice(from, from + TASKS_PER_TURN).map((item) => start(item))));
  }
  return (await Promise.all(batches)).flat();
}

/**
 * Runs small steps in order, a limited number per turn. It suits steps that settle a promise or abort a signal. They are
 * counted instead of timed, because most of their work happens in promise continuations.
 *
 * Unless a backlog exists, at least the first 128 steps of a turn run at once.
 */
export class Pacer {
  readonly #slices: Slices;
  #backlog: (() => void)[] = [];
  /** The oldest steps of the backlog, in reverse order. */
  #due: (() => void)[] = [];
  #steps = 0;

  constructor(clock: SliceClock) {
    this.#slices = new Slices(clock);
  }

  /** Calls `step` now, or in a later turn. It must not throw. */
  run(step: () => void): void {
    if (this.#admit()) step();
    else this.#backlog.push(step);
  }

  /** Like `run` for each item, but the backlog takes no memory or time per item. `items` must not change meanwhile. */
  runEach<Item>(items: readonly Item[], step: (item: Item) => void): void {
    let at = 0;
    while (at < items.length && this.#admit()) step(items[at++] as Item);
    const next = (): void => {
      if (at + 1 < items.length) this.#due.push(next);
      step(items[at++] as Item);
    };
    if (at < items.length) this.#backlog.push(next);
  }

  /** Like `run`, for a step whose result is needed. */
  call<Result>(step: () => Promise<Result>): Promise<Result> {
    return this.#admit() ? step() : new Promise((resolve) => this.#backlog.push(() => resolve(step())));
  }

  /** Returns a promise that resolves after the steps that are waiting now, if there are any. */
  afterBacklog(): Promise<void> | undefined {
    return this.#hasBacklog ? new Promise((resolve) => this.#backlog.push(resolve)) : undefined;
  }

  get #hasBacklog(): boolean {
    return this.#due.length > 0 || this.#backlog.length > 0;
  }

  /** The count is reset only after half of it is used, so that occasional steps schedule nothing. */
  #admit(): boolean {
    if (this.#steps >= PACED_STEPS_MAX || this.#hasBacklog) return false;
    this.#steps += 1;
    if (this.#steps === PACED_STEPS_MAX / 2) this.#slices.later(this.#resume);
    return true;
  }

  readonly #resume = (): void => {
    this.#steps = 0;
    if (!this.#hasBacklog) return;
    this.#steps = PACED_STEPS_MAX;
    this.#slices.later(this.#resume);
    for (let left = PACED_STEPS_MAX; left > 0 && this.#hasBacklog; left -= 1) {
      if (this.#due.length === 0) [this.#due, this.#backlog] = [this.#backlog.reverse(), []];
      this.#due.pop()?.();
      if (this.#slices.isOver()) break;
    }
  };
}

/**
 * Returns a scheduler under which all waiting jobs share one slice per turn, in round-robin order. Without it, a
 * thousand groups that each take a snapshot would run a thousand slices in every turn.
 */
export function sharedSlices(endOfTurn: Clock['endOfTurn']): SliceScheduler {
  const waiting: ((sliceMs: number) => void)[] = [];
  const admit = (): void => {
    const admitted = waiting.splice(0, JOBS_PER_TURN_MAX);
    // Each job has a callback of its own, so that its promise continuations run before the next job's slice begins.
    for (const resume of admitted) endOfTurn(() => resume(SLICE_MS / admitted.length));
    if (waiting.length > 0) endOfTurn(admit);
  };
  return {
    schedule(resume) {
      if (waiting.push(resume) === 1) endOfTurn(admit);
    },
  };
}

const BACKGROUND_START_MS = 0.1;
const TASKS_PER_TURN = 32;
const PACED_STEPS_MAX = 256;
const JOBS_PER_TURN_MAX = 10;
/** A small integer, which V8 stores without allocating. No slice has this many steps. */
const STEPS_UNLIMITED = 2 ** 30 - 1;
