import type { Action } from './action.ts';
import type { Step } from './step.ts';
import { type Setup, World } from './world.ts';

/** A user action and the point in the run at which it was performed. */
export interface RecordedAction {
  /** The number of simulation steps that had run when the user performed this action. */
  readonly after: number;
  readonly atMs: number;
  readonly action: Action;
}

/**
 * A point in a run: the number of steps taken, and the simulated time. Both are needed, because time also
 * passes between steps.
 */
export interface Moment {
  readonly steps: number;
  readonly atMs: number;
}

/**
 * The maximum number of steps in a playground run. Rewinding replays the run from its start, which would take
 * too long with more steps.
 */
export const STEPS_MAX = 30_000;

/**
 * One run of a playground cluster: its setup and the user's actions, from which it can be rewound and
 * replayed.
 */
export class Run {
  readonly setup: Setup;
  #actions: RecordedAction[];
  #world: World;
  /** The number of recorded user actions that have been applied to the simulated cluster so far. */
  #appliedActions = 0;
  #furthest = 0;

  /** Creates a run at step 0 that will replay `actions`. */
  constructor(setup: Setup, actions: readonly RecordedAction[] = []) {
    this.setup = setup;
    this.#actions = [...actions];
    this.#world = new World(setup);
  }

  /**
   * The current state of the simulated cluster, for reading only. Rewinding the run replaces it with a new
   * object.
   */
  get world(): World {
    return this.#world;
  }

  get moment(): Moment {
    return { steps: this.#world.steps.length, atMs: this.#world.now };
  }

  /** The highest step count that this run has reached. It exceeds the current step count after a rewind. */
  get furthest(): number {
    return this.#furthest;
  }

  /** All recorded actions, including those after the current step if the run was rewound. */
  get actions(): readonly RecordedAction[] {
    return this.#actions;
  }

  /** The recorded actions up to the current step. */
  get pastActions(): readonly RecordedAction[] {
    return this.#actions.slice(0, this.#appliedActions);
  }

  /** Whether the run was rewound, so that it has steps after the current one. */
  get hasFuture(): boolean {
    return this.#appliedActions < this.#actions.length || this.#world.steps.length < this.#furthest;
  }

  get isFull(): boolean {
    return this.#world.steps.length >= STEPS_MAX;
  }

  /** The time of the next step, or null if there is none or the step limit has been reached. */
  get nextAt(): number | null {
    if (this.isFull) return null;
    return this.#dueAction?.atMs ?? this.#world.nextAt;
  }

  /**
   * The recorded user action to replay as the next step, or null if the next step is not a recorded action.
   */
  get #dueAction(): RecordedAction | null {
    const next = this.#actions[this.#appliedActions];
    return next !== undefined && next.after <= this.#world.steps.length ? next : null;
  }

  /** Runs the next step, which is a scheduled event or a recorded action. Returns null if there is none. */
  step(): Step | null {
    let step: Step | null = null;
    while (step === null && this.nextAt !== null) step = this.#next();
    return step;
  }

  /** Runs all steps that are due up to `atMs`, and advances the clock to that time. */
  advanceTo(atMs: number): void {
    while ((this.nextAt ?? Number.POSITIVE_INFINITY) <= atMs) this.#next();
    if (atMs > this.#world.now && !this.isFull) this.#world.advanceTo(atMs);
  }

  #next(): Step | null {
    const dueAction = this.#dueAction;
    if (dueAction === null) return this.#trackFurthest(this.#world.step());
    this.#world.advanceTo(Math.max(dueAction.atMs, this.#world.now));
    this.#appliedActions += 1;
    return this.#trackFurthest(this.#world.act(dueAction.action));
  }

  #trackFurthest(step: Step | null): Step | null {
    this.#furthest = Math.max(this.#furthest, this.#world.steps.length);
    return step;
  }

  /**
   * Performs an action now. Any recorded later actions are discarded, so this starts a new history.
   *
   * @returns the actions of the previous history if it continued beyond this step, and otherwise null.
   */
  act(action: Action): readonly RecordedAction[] | null {
    if (this.isFull) return null;
    const abandoned = this.hasFuture ? this.#actions : null;
    const { steps, atMs } = this.moment;
    this.#actions = [...this.pastActions, { after: steps, atMs, action }];
    this.#furthest = 0;
    this.#next();
    return abandoned;
  }

  /** Moves the playground run forward or back to the point at which `steps` steps have been taken. */
  goTo(steps: number): void {
    if (steps < this.#world.steps.length) {
      this.#world = new World(this.setup);
      this.#appliedActions = 0;
    }
    while (this.#world.steps.length < steps && this.step() !== null);
  }
}
