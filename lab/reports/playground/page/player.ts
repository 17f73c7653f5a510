import type { NodeId } from '../../../../src/raft/identity.ts';
import type { Action } from '../action.ts';
import { decodeLink, encodeLink } from '../permalink.ts';
import { type RecordedAction, Run } from '../run.ts';
import { suggest } from '../suggest.ts';

/** The playback speeds, in simulated milliseconds per real millisecond. */
export const speeds = [1 / 300, 1 / 100, 1 / 30, 1 / 10, 1 / 3, 1, 3] as const;
/**
 * The factor by which playback speeds up while no message is moving, since there is little to see then. This
 * speed-up never raises the speed above real time.
 */
const IDLE_SPEEDUP = 8;

/**
 * A sequence of steps that the user left by rewinding and then acting differently. It is saved so that the
 * user can return to it.
 */
export interface SavedHistory {
  /** The number that identifies this branch of the run to the user, starting at 1, in order of creation. */
  readonly name: number;
  readonly actions: readonly RecordedAction[];
  readonly steps: number;
}

/**
 * The state of the playground page: the run that is shown, the selected replica, and the playback settings.
 */
export class Player {
  run: Run;
  savedHistories: SavedHistory[] = [];
  /**
   * The number of the history (branch of the run) that is shown. Rewinding and then acting starts a new
   * history.
   */
  name = 1;
  isPlaying = true;
  speed: number = 2;
  selected: NodeId | null = null;
  /**
   * A counter that is incremented whenever the playground switches to a different run, so that the page knows
   * to re-render.
   */
  generation = 0;
  /**
   * The playback time beyond the simulation's clock, which counts only whole milliseconds. It is used to
   * animate messages smoothly.
   */
  #fractionMs = 0;
  /** Whether the guided tour has paused playback. The user's next action resumes it. */
  #isPausedByTour = false;

  constructor(run: Run) {
    this.run = run;
  }

  get shownAt(): number {
    return this.run.moment.atMs + this.#fractionMs;
  }

  /** Advances playback by `elapsedMs` of real time. */
  advance(elapsedMs: number): void {
    if (!this.isPlaying || this.run.nextAt === null) return;
    this.#isPausedByTour = false;
    const target = this.shownAt + elapsedMs * this.#pace();
    this.run.advanceTo(Math.floor(target));
    this.#fractionMs = this.run.isFull ? 0 : target - Math.floor(target);
  }

  #pace(): number {
    const speed = speeds[this.speed] ?? 1;
    const moves = this.run.world.network.inFlight.some(({ heldAt }) => heldAt === null);
    return moves ? speed : Math.max(speed, Math.min(speed * IDLE_SPEEDUP, 1));
  }

  act(action: Action): void {
    const { furthest } = this.run;
    const actions = this.run.act(action);
    const shouldPlay = this.isPlaying || this.#isPausedByTour;
    this.#isPausedByTour = shouldPlay && suggest(this.run).waits === true;
    this.isPlaying = shouldPlay && !this.#isPausedByTour;
    if (actions === null) return;
    this.savedHistories.push({ name: this.name, actions, steps: furthest });
    this.name = Math.max(...this.savedHistories.map(({ name }) => name)) + 1;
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
   * Switches to the saved branch of the run at `savedHistories[at]`, and shows its last step. The branch
   * shown until now is saved in its place.
   */
  switchHistory(at: number): void {
    const history = this.savedHistories[at];
    if (history === undefined) return;
    const { setup, actions, furthest } = this.run;
    this.savedHistories[at] = { name: this.name, actions, steps: furthest };
    this.name = history.name;
    this.#show(new Run(setup, history.actions));
    this.goTo(history.steps);
  }

  /** Shows the run that a shared URL encodes. Returns false if `link` is invalid. */
  loadLink(link: string): boolean {
    const run = decodeLink(link);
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
    this.savedHistories = [];
    this.name = 1;
    this.selected = null;
    this.#show(run);
  }

  #show(run: Run): void {
    this.run = run;
    this.generation += 1;
    this.#fractionMs = 0;
  }

  get link(): string {
    return encodeLink(this.run.setup, this.run.actions, this.run.moment);
  }

  get isPausedByTour(): boolean {
    return this.#isPausedByTour;
  }

  #pause(): void {
    this.#isPausedByTour = false;
    this.isPlaying = false;
    this.#fractionMs = 0;
  }
}
