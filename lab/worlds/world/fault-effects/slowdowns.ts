import { addUntilHealed } from './holds.ts';

/**
 * The longest time for which an operation stays delayed after its slowdown has ended. Without a limit, a disk that takes
 * an hour for each operation would stay stuck for that hour, however short its fault was.
 */
const LINGER_US_MAX = 1_000_000;

/** The active faults that make one disk or state machine slow. If they overlap, the latest wins. */
export class Slowdowns<Latency> {
  readonly #active: { readonly latency: Latency }[] = [];

  /** The latency of an operation that starts now, or undefined if no slowdown is active. */
  get latency(): Latency | undefined {
    return this.#active.at(-1)?.latency;
  }

  /** Starts a slowdown, and returns the function that ends it. */
  add(latency: Latency): () => void {
    return addUntilHealed(this.#active, { latency });
  }

  /** Calls `done` after `delayUs`, or earlier if the slowdown that now applies ends long before that. */
  wait(delayUs: number, schedule: (delayUs: number, callback: () => void) => void, done: () => void): void {
    const cause = this.#active.at(-1);
    const step = (leftUs: number): void => {
      if (cause === undefined || leftUs <= LINGER_US_MAX) schedule(leftUs, done);
      else
        schedule(LINGER_US_MAX, () => (this.#active.includes(cause) ? step(leftUs - LINGER_US_MAX) : done()));
    };
    step(delayUs);
  }
}
