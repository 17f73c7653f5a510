import { writeSync } from 'node:fs';
import { applicationFrames } from './call-site.ts';

/** A step is a promise, a microtask, or a look at something that only a later event can change. */
const STEPS_MAX = 2_000_000;
/** The number of further steps in which the loop's line is looked for. */
const SEARCH_STEPS = 1000;
/** A test runner replaces `process.exit`. */
const { reallyExit } = process as unknown as { reallyExit(code: number): never };

const IGNORED: PropertyDescriptor = { get: () => itself, set: () => {} };
/** `await` calls `then` only if the promise has another constructor. */
// biome-ignore lint/suspicious/noThenProperty: This replaces the method of a promise.
const SILENCED = { constructor: { value: undefined }, then: IGNORED, callback: IGNORED };

/**
 * Counts the steps of a user's code in each event of one simulation. Simulated time passes only between two
 * events, so a loop that never yields to the event loop would hang the test, and its timeout too.
 */
export class StepLimit {
  readonly #simulation: { readonly events: number };
  readonly #onEndless: (error: Error) => void;
  #event = -1;
  #steps = 0;
  #error: Error | null = null;

  /** @param onEndless - Called if the loop continues long after its failure. */
  constructor(simulation: { readonly events: number }, onEndless: (error: Error) => void) {
    this.#simulation = simulation;
    this.#onEndless = onEndless;
  }

  /** Returns null until the event has taken too many steps, and then the result of one call of `fail`. */
  count(fail: () => Error, steps = 1): Error | null {
    if (this.#event !== this.#simulation.events) {
      this.#event = this.#simulation.events;
      this.#steps = 0;
      this.#error = null;
    }
    this.#steps += steps;
    if (this.#steps <= STEPS_MAX) return null;
    // The first steps may be those of a library or of Kontiki, whose stacks do not show the loop.
    if (this.#error === null && (this.#steps > STEPS_MAX + SEARCH_STEPS || applicationFrames() !== ''))
      this.#error = fail();
    if (this.#error !== null && this.#steps > 2 * STEPS_MAX) this.#onEndless(this.#error);
    return this.#error;
  }
}

/** Keeps a new promise, microtask or `nextTick` from calling back. An async hook cannot throw to end a loop. */
export function silence(resource: object): void {
  Object.defineProperties(resource, SILENCED);
}

/** JavaScript cannot end a loop such as `while (!done) await null`. Exiting is then the only alternative to a hang. */
export function exitFromLoop(message: string): void {
  writeSync(2, `${message}. The loop cannot be ended, so the process exits.\n`);
  process.emit('exit', 1);
  reallyExit(1);
}

function itself(this: unknown): unknown {
  return this;
}
