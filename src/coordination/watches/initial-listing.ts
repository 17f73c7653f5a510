import { sortKey } from '../key-order.ts';
import { sortedMap } from '../sorted-map.ts';
import type { Listing } from '../values.ts';
import type { Change } from './key-events.ts';

/** All changes of the watched keys in one revision. */
export interface WatchedRevision<Value> {
  readonly revision: number;
  readonly changes: readonly Change<Value>[];
}

/**
 * Collects the changes that arrive while a watch lists its range, and adds them to the listing. A watch that subscribed
 * only afterwards could find its revision gone from the history. Only the latest change of each key is kept, so the
 * memory does not depend on the write rate.
 */
export class InitialListing<Value> {
  readonly #latest = sortedMap<Change<Value>>();
  #revision = 0;

  /** Must be given every revision of the range, from one that precedes the listing. */
  add({ revision, changes }: WatchedRevision<Value>): void {
    for (const change of changes) this.#latest.set(sortKey(change.key), change);
    this.#revision = revision;
  }

  /** Returns the range at the later of the listing's revision and the last added one. Yields after each key. */
  *merge(listing: Listing<Value>): Generator<void, WatchedRevision<Value>> {
    const revision = Math.max(listing.revision, this.#revision);
    const changes: Change<Value>[] = [];
    const { entries } = listing;
    let at = 0;
    function* copyEntriesBelow(end: string | null): Generator<void> {
      for (
        let entry = entries[at];
        entry && (end === null || sortKey(entry.key) < end);
        entry = entries[++at]
      ) {
        changes.push({ type: 'put', revision, ...entry });
        yield;
      }
    }
    for (const change of this.#latest.values()) {
      yield;
      if (change.revision <= listing.revision) continue;
      yield* copyEntriesBelow(sortKey(change.key));
      if (entries[at]?.key === change.key) at += 1;
      if (change.type === 'put') changes.push({ ...change, revision });
    }
    yield* copyEntriesBelow(null);
    return { revision, changes };
  }
}
