import { sortKey } from '../key-order.ts';
import type { Bounds } from '../protocol.ts';
import type { SortedMap } from '../sorted-map.ts';
import type { Item } from './item.ts';

interface View {
  readonly revision: number;
  /** The keys that `tree` has as they were at the revision. */
  readonly bounds: Bounds;
  readonly tree: SortedMap<Item>;
  /** The view is dropped once `KeptViews.#retainedBytes` exceeds this. */
  readonly retainedBytesMax: number;
  wasRead: boolean;
}

const VIEWS_MAX = 1024;
/** The old values that all views together may keep in memory, beyond one copy of the store. */
const EXTRA_BYTES_MAX = 256 * 1024 * 1024;
/** A view is dropped after one to two such periods without a read. */
const SWEEP_MS = 30_000;

/**
 * Keeps the revisions that are being listed readable, however fast the history moves on. A view shares the store's
 * tree, so it costs only the items that later writes replace. Views differ between replicas, and serve only queries.
 */
export class KeptViews {
  /** In the order of their creation. */
  #views: View[] = [];
  #highestRevision = 0;
  /** The total size of the replaced items that some view may have held. */
  #retainedBytes = 0;
  #sweptAt = 0;

  find(revision: number, [from, to]: Bounds): SortedMap<Item> | undefined {
    const view = this.#views.find(
      ({ revision: kept, bounds }) =>
        kept === revision &&
        sortKey(bounds[0]) <= sortKey(from) &&
        (bounds[1] === null || (to !== null && sortKey(to) <= sortKey(bounds[1]))),
    );
    if (view !== undefined) view.wasRead = true;
    return view?.tree;
  }

  keep(revision: number, bounds: Bounds, tree: SortedMap<Item>, storeBytes: number): void {
    if (this.find(revision, bounds) !== undefined) return;
    const retainedBytesMax = this.#retainedBytes + storeBytes + EXTRA_BYTES_MAX;
    this.#views.push({ revision, bounds, tree: tree.clone(), retainedBytesMax, wasRead: true });
    this.#highestRevision = Math.max(this.#highestRevision, revision);
    if (this.#views.length > VIEWS_MAX) this.#views.shift();
  }

  /** Called for each item that a revision replaces or deletes. */
  onReplaced({ modRevision, bytes }: Item): void {
    if (modRevision <= this.#highestRevision) this.#retainedBytes += bytes;
  }

  /** Called after each revision, with the log's time. A store that is not written needs no sweep. */
  trim(time: number): void {
    while (this.#retainedBytes > (this.#views[0]?.retainedBytesMax ?? Number.POSITIVE_INFINITY))
      this.#views.shift();
    if (time - this.#sweptAt < SWEEP_MS) return;
    this.#sweptAt = time;
    this.#views = this.#views.filter(({ wasRead }) => wasRead);
    for (const view of this.#views) view.wasRead = false;
  }
}
