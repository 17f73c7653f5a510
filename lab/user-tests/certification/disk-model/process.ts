/**
 * One simulated process: whether it is alive, which locks it holds and how many of its disk syncs are
 * pending. The promises of disk operations that are in progress when the process dies never settle.
 */
export class Process {
  alive = true;
  /** The number of simulated disk syncs that this process has started and that have not completed yet. */
  syncs = 0;
  readonly #locks = new Set<string>();

  /** @returns False if the process already holds the lock on this path. */
  lock(path: string): boolean {
    if (this.#locks.has(path)) return false;
    this.#locks.add(path);
    return true;
  }

  unlock(path: string): void {
    this.#locks.delete(path);
  }

  async run<T>(body: () => T): Promise<T> {
    return this.alive ? body() : never();
  }

  /**
   * Runs a simulated disk sync. If `takesTime` is true, `body` is delayed by one event-loop turn. This
   * exposes a storage that forgets to await a sync: its code continues first, while the data is not durable
   * yet.
   */
  async sync<T>(takesTime: boolean, body: () => T): Promise<T> {
    if (!this.alive) return never();
    if (!takesTime) return body();
    this.syncs += 1;
    await new Turn().reached;
    this.syncs -= 1;
    return this.run(body);
  }
}

/**
 * A wait for the next event-loop turn. By then, all code that depends only on other promises has finished.
 */
export class Turn {
  readonly reached: Promise<void>;
  #immediate: NodeJS.Immediate | null = null;

  constructor() {
    this.reached = new Promise((resolve) => {
      this.#immediate = setImmediate(resolve);
    });
  }

  /**
   * Cancels the wait for the next event-loop turn by clearing its `setImmediate`. Otherwise a long run of
   * operations that complete without yielding to the event loop would pile up one unused `setImmediate` each.
   */
  cancel(): void {
    if (this.#immediate !== null) clearImmediate(this.#immediate);
  }
}

function never(): Promise<never> {
  return new Promise(() => {});
}
