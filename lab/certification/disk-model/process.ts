/**
 * The liveness, locks and pending syncs of one simulated process. Disk operations that are in progress when
 * the process dies never settle.
 */
export class Process {
  alive = true;
  /** The number of syncs in progress. */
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
   * Runs an operation that makes data durable. If `takesTime` is true, the operation is delayed by one
   * event-loop turn. Code that fails to await the sync then runs first, while the data is not durable yet.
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
   * Cancels the wait. Without this, operations that complete immediately would each leave an immediate
   * queued, because no event-loop turn ends between them.
   */
  cancel(): void {
    if (this.#immediate !== null) clearImmediate(this.#immediate);
  }
}

function never(): Promise<never> {
  return new Promise(() => {});
}
