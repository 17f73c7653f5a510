/** The ways in which a definition's restores and migrations let the event loop run. */
export interface Waits {
  /** Called after each step. Returns a promise once the slice is over. */
  pause(): Promise<void> | undefined;
  /** Resolves after the delay, or as soon as the signal is aborted. */
  sleep(delayMs: number, signal: AbortSignal): Promise<void>;
}

/** How long a trial waits to see whether an open loop goes on. The body of a loop may be waiting for I/O. */
const OPEN_LOOP_WAIT_MS = 1000;

/**
 * Watches the loops over tables in the trial of one `migrate`. A loop that outlives that function, for lack of an `await`,
 * would lose the rest of its writes. Such a loop is *parked*: its next step never settles. An error would reject a promise
 * that nothing awaits, and so end the process.
 */
export class TrialLoops {
  /** The tables of the loops that have begun, and have neither ended nor been parked. */
  readonly #open = new Map<object, string>();
  readonly #allClosed = new AbortController();
  #hasReturned = false;
  #unfinished: string | undefined;

  watch(table: string, rows: AsyncGenerator<unknown>): AsyncIterableIterator<unknown> {
    let isLeft = false;
    const loop: AsyncIterableIterator<unknown> = {
      next: () => {
        if (isLeft) return rows.next();
        if (this.#hasReturned) return this.#park(loop, table);
        this.#open.set(loop, table);
        return rows.next().then((result) => {
          if (this.#hasReturned && !isLeft) return this.#park(loop, table);
          if (result.done === true) this.#open.delete(loop);
          return result;
        });
      },
      // A loop ends as soon as it is left. A stream reads ahead, and nothing awaits the step that is still pending then.
      return: () => {
        if (this.#hasReturned && !isLeft) return this.#park(loop, table);
        isLeft = true;
        this.#open.delete(loop);
        return rows.return(undefined);
      },
      [Symbol.asyncIterator]: () => loop,
    };
    return loop;
  }

  onWrite(table: string): void {
    if (this.#hasReturned) this.#unfinished ??= `a write to the table ${table} was still to come`;
  }

  /**
   * Called once `migrate` has settled. Describes the work that was unfinished then, if there is any. An open
   * iterator that takes no further step does not count, because `migrate` may have called `next()` itself.
   */
  async end(waits: Waits): Promise<string | undefined> {
    this.#hasReturned = true;
    // The first wait lets a function that was not awaited reach its loop.
    await waits.sleep(0, this.#allClosed.signal);
    if (this.#open.size > 0) await waits.sleep(OPEN_LOOP_WAIT_MS, this.#allClosed.signal);
    return this.#unfinished;
  }

  #park(loop: object, table: string): Promise<never> {
    this.#unfinished = `a loop over the table ${table} was still running`;
    if (this.#open.delete(loop) && this.#open.size === 0) this.#allClosed.abort();
    return new Promise(() => {});
  }
}

/** Returns a loop that is parked from its first step on. */
export function parkedLoop(): AsyncIterableIterator<unknown> {
  const loop: AsyncIterableIterator<unknown> = {
    next: () => new Promise(() => {}),
    [Symbol.asyncIterator]: () => loop,
  };
  return loop;
}
