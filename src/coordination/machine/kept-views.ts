import { sortKey } from '../key-order.ts';
import type { Bounds } from '../protocol.ts';
import type { SortedMap } from '../sorted-map.ts';
import type { Item } from './item.ts';

/** The revision that one listing reads. */
interface View {
  readonly revision: number;
  /** The keys that `tree` has as they were at the revision. */
  readonly bounds: Bounds;
  readonly tree: SortedMap<Item>;
  /** The view is dropped once `KeptViews.#retainedBytes` exceeds this. */
  readonly retainedBytesMax: number;
  /** The value of `KeptViews.#changes` when the view was created. */
  readonly createdAt: number;
  /** The number of revisions that were undone in `tree`. */
  readonly age: number;
  /** The key at which the listing's next page begins. */
  next: string;
  /** The value of `KeptViews.#reads` at the latest read. */
  readAt: number;
}

const VIEWS_MAX = 1024;
/** The memory limit of all views beyond one copy of the store. It applies to old values and to tree nodes separately. */
const EXTRA_BYTES_MAX = 256 * 1024 * 1024;
/** The size of the tree nodes that one change copies, and of those of a whole tree per key. Both are estimates. */
const NODE_BYTES = { perChange: 1024, perKey: 32 };
/** A view is dropped after one to two such periods without a read. */
const SWEEP_MS = 30_000;

/**
 * Keeps the revisions that are being listed readable, however fast the history moves on. A view shares the store's
 * tree, so it costs only the items and nodes that later writes replace. It ends with its listing's last page. Views
 * differ between replicas, and serve only queries.
 */
export class KeptViews {
  /** In the order of their creation. */
  #views: View[] = [];
  #highestRevision = 0;
  /** The total size of the replaced items that some view may have held. */
  #retainedBytes = 0;
  #changes = 0;
  #reads = 0;
  #sweep = { time: 0, reads: 0 };

  find(revision: number, [from, to]: Bounds): SortedMap<Item> | undefined {
    const view = this.#views.find(
      ({ revision: kept, bounds }) =>
        kept === revision &&
        sortKey(bounds[0]) <= sortKey(from) &&
        (bounds[1] === null || (to !== null && sortKey(to) <= sortKey(bounds[1]))),
    );
    if (view !== undefined) view.readAt = ++this.#reads;
    return view?.tree;
  }

  /**
   * Records that a page was read, and returns false if it does not continue a listing that has a view.
   *
   * @param next - The key at which the following page begins, or null after the last one.
   */
  advance(revision: number, [from, to]: Bounds, next: string | null): boolean {
    const view = this.#views.find(
      (one) => one.revision === revision && one.next === from && one.bounds[1] === to,
    );
    if (view === undefined) return false;
    view.readAt = ++this.#reads;
    if (next === null) this.#drop(view);
    else view.next = next;
    return true;
  }

  keep(listing: Pick<View, 'revision' | 'bounds' | 'tree' | 'age' | 'next'>, storeBytes: number): void {
    const { revision, tree } = listing;
    this.#views.push({
      ...listing,
      tree: tree.clone(),
      retainedBytesMax: this.#retainedBytes + storeBytes + EXTRA_BYTES_MAX,
      createdAt: this.#changes,
      readAt: ++this.#reads,
    });
    this.#highestRevision = Math.max(this.#highestRevision, revision);
    // Listings that their readers have abandoned must not displace one that is in progress.
    const treeBytes = tree.size * NODE_BYTES.perKey;
    while (this.#views.length > VIEWS_MAX || this.#nodeBytes(treeBytes) > treeBytes + EXTRA_BYTES_MAX)
      this.#drop(this.#views.reduce((least, view) => (view.readAt < least.readAt ? view : least)));
  }

  /** Called for each change of a revision, with the item that it replaces or deletes. */
  onChanged(before: Item | undefined): void {
    this.#changes += 1;
    if (before !== undefined && before.modRevision <= this.#highestRevision)
      this.#retainedBytes += before.bytes;
  }

  /** Called after each revision, with the log's time. A store that is not written needs no sweep. */
  trim(time: number): void {
    while (this.#retainedBytes > (this.#views[0]?.retainedBytesMax ?? Number.POSITIVE_INFINITY))
      this.#views.shift();
    if (time - this.#sweep.time < SWEEP_MS) return;
    this.#views = this.#views.filter(({ readAt }) => readAt > this.#sweep.reads);
    this.#sweep = { time, reads: this.#reads };
  }

  /** A view has its own copy of each node that changed before the next view was created, which is at most a whole tree. */
  #nodeBytes(treeBytes: number): number {
    let bytes = 0;
    for (const [at, { createdAt, age }] of this.#views.entries()) {
      const changes = (this.#views[at + 1]?.createdAt ?? this.#changes) - createdAt + age;
      bytes += Math.min(changes * NODE_BYTES.perChange, treeBytes);
    }
    return bytes;
  }

  #drop(view: View): void {
    this.#views.splice(this.#views.indexOf(view), 1);
  }
}
