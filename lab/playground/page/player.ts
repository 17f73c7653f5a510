import type { NodeId } from '../../../src/raft/identity.ts';
import type { Action } from '../action.ts';
import { linkOf, runOf } from '../link.ts';
import { type Done, Run } from '../run.ts';

/** The playback speeds, in simulated milliseconds per real millisecond. */
export const speeds = [1 / 300, 1 / 100, 1 / 30, 1 / 10, 1 / 3, 1, 3] as const;
/**
 * The speed-up while no message is moving, when there is little to see. It never raises the speed above real
 * time.
 */
const QUIET_FACTOR = 8;

/** A history that the user branched away from, and can return to. */
export interface LeftHistory {
  /** The history's number, starting at 1, in order of creation. */
  readonly name: number;
  readonly done: readonly Done[];
  readonly steps: number;
}

/** The state of the page: the run that is shown, the selection, and playback. */
export class Player {
  run: Run;
  left: LeftHistory[] = [];
  /** The number of the history that is shown. */
  name = 1;
  isPlaying = true;
  speed: number = 2;
  chosen: NodeId | null = null;
  /** Incremented whenever a different run is shown. */
  generation = 0;
  /** The simulated time since the last whole millisecond, used for smooth animation. */
  #beyondMs = 0;

  constructor(run: Run) {
    this.run = run;
  }

  get shownAt(): number {
    return this.run.moment.atMs + this.#beyondMs;
  }

  /** Advances playback by `elapsedMs` of real time. */
  pass(elapsedMs: number): void {
    if (!this.isPlaying || this.run.nextAt === null) return;
    const target = this.shownAt + elapsedMs * this.#pace();
    this.run.passTo(Math.floor(target));
    this.#beyondMs = this.run.isFull ? 0 : target - Math.floor(target);
  }

  #pace(): number {
    const speed = speeds[this.speed] ?? 1;
    const moves = this.run.world.network.travelling.some(({ heldAt }) => heldAt === null);
    return moves ? speed : Math.max(speed, Math.min(speed * QUIET_FACTOR, 1));
  }

  act(action: Action): void {
    const { furthest } = this.run;
    const done = this.run.act(action);
    if (done === null) return;
    this.left.push({ name: this.name, done, steps: furthest });
    this.name = Math.max(...this.left.map(({ name }) => name)) + 1;
  }

  step(): void {
    this.#pause();
    this.run.step();
  }

  goTo(steps: number): void {
    this.#pause();
    this.run.goTo(Math.max(0, steps));
  }

  /**
   * Shows the saved history with index `at`, at its last step, and saves the current history in its place.
   */
  swap(at: number): void {
    const history = this.left[at];
    if (history === undefined) return;
    const { setup, done, furthest } = this.run;
    this.left[at] = { name: this.name, done, steps: furthest };
    this.name = history.name;
    this.#show(new Run(setup, history.done));
    this.goTo(history.steps);
  }

  /** Shows the run that a link describes. Returns false if the link is invalid. */
  follow(link: string): boolean {
    const run = runOf(link);
    if (run === null) return false;
    this.#begin(run);
    this.#pause();
    return true;
  }

  begin(replicas: number, seed: number): void {
    this.#begin(new Run({ replicas, seed }));
    this.isPlaying = true;
  }

  #begin(run: Run): void {
    this.left = [];
    this.name = 1;
    this.chosen = null;
    this.#show(run);
  }

  #show(run: Run): void {
    this.run = run;
    this.generation += 1;
    this.#beyondMs = 0;
  }

  get link(): string {
    return linkOf(this.run.setup, this.run.done, this.run.moment);
  }

  #pause(): void {
    this.isPlaying = false;
    this.#beyondMs = 0;
  }
}
