import type { WatchedResult } from './protocol.ts';

/**
 * The latest results of the feeds of one node or client. Feeds with equal results hold the same object. A replica counts the result of a
 * shared run once, so a copy for each feed would have no limit.
 */
export class ResultPool {
  readonly #held = new Map<string, { readonly result: WatchedResult; holders: number }>();

  /** Returns the object to hold in the place of `result`, until `release`. */
  hold(result: WatchedResult): WatchedResult {
    const held = this.#held.getOrInsert(result.digest, { result, holders: 0 });
    held.holders += 1;
    return held.result;
  }

  release(result: WatchedResult | null): void {
    const held = result && this.#held.get(result.digest);
    if (held && --held.holders === 0) this.#held.delete(held.result.digest);
  }
}
