import { firstWhere } from '../../common/collections/binary-search.ts';
import type { TimedMeta } from '../../index.ts';
import { sizes } from '../../platform/sizes.ts';
import { sortKey, successor } from '../key-order.ts';
import { type Bounds, KEY_STREAM, type KeyEvent, LIMITS, type Row, type Stored } from '../protocol.ts';
import { compareKeys, countBelow, type SortedMap, sortedMap } from '../sorted-map.ts';
import { type Item, itemOf, rowOf } from './item.ts';
import { KeptViews } from './kept-views.ts';
import type { Steps } from './work.ts';

/** The limits of the history that serves watches and reads at earlier revisions. */
export interface HistoryLimits {
  readonly historyEvents: number;
  readonly historyBytes: number;
}

type Page = [count: number, items: Item[]];

interface Change {
  readonly revision: number;
  readonly key: string;
  readonly before: Item | undefined;
  readonly after: Item | undefined;
  /** The size of both items. */
  readonly bytes: number;
}

/**
 * The ordered keys and their revisions. Writes are visible at once, and are then either committed as one revision
 * or rolled back. Items are never modified, so snapshots can share them.
 */
export class KeyStore {
  /** As in etcd, an empty store is at revision 1. */
  revision = 1;
  /** The revision that the latest jump led to, or 0. Earlier revisions may have had other contents elsewhere. */
  jumpedTo = 0;
  bytes = 0;
  memoryBytes = 0;
  /** The sum of the items' hashes. */
  hash = 0;
  readonly #tree = sortedMap<Item>();
  #views = new KeptViews();
  readonly #keysByLease = new Map<number, Set<string>>();
  readonly #limits: HistoryLimits;
  #uncommitted: Change[] = [];
  /**
   * The changes of the latest revisions, in order from `#undoStart`. They are not in snapshots and differ between
   * replicas, so only queries may use them. One flat list leaves the garbage collector the fewest objects to move.
   */
  #undo: (Change | undefined)[] = [];
  #undoStart = 0;
  #undoBytes = 0;

  constructor(limits: HistoryLimits) {
    this.#limits = limits;
  }

  get size(): number {
    return this.#tree.size;
  }

  get uncommittedChanges(): number {
    return this.#uncommitted.length;
  }

  /** The oldest revision that the history can restore. */
  get oldestRevision(): number {
    const oldest = this.#undo[this.#undoStart];
    return oldest === undefined ? this.revision : oldest.revision - 1;
  }

  get(key: string): Item | undefined {
    return this.#tree.get(sortKey(key));
  }

  /** Returns the number of keys in the range, and the first `limit` items. */
  range(from: string, to: string | null, limit: number): Page {
    return pageOf(this.#tree, [from, to], limit, Number.POSITIVE_INFINITY);
  }

  /**
   * Reads one page at a revision, or returns null if this replica cannot. Only queries may call it. If a listing will
   * need more pages, the revision is kept for them. A first page with a small limit is usually all that its caller wants.
   *
   * @param given - The revision, or 0 for the current one.
   */
  *page(bounds: Bounds, limit: number, given: number): Steps<Page | null> {
    const at = given || this.revision;
    const views = this.#views;
    const shared = at === this.revision ? this.#tree : views.find(at, bounds);
    const age = shared === undefined ? this.revision - at : 0;
    const tree = shared ?? (yield* this.#rewound(bounds, at));
    if (tree === null) return null;
    const page = pageOf(tree, bounds, limit, LIMITS.bytes);
    const [count, items] = page;
    const last = items.at(-1);
    if (last === undefined) return page;
    const next = items.length < count ? successor(last.key) : null;
    const isKept = given !== 0 && views.advance(at, bounds, next);
    if (!isKept && next !== null && (given !== 0 || limit >= LIMITS.keys))
      views.keep({ revision: at, bounds, tree, age, next }, this.bytes);
    return page;
  }

  countOfLease(lease: number): number {
    return this.#keysByLease.get(lease)?.size ?? 0;
  }

  /** Returns the keys that are attached to a lease, in order. */
  keysOfLease(lease: number): string[] {
    const keys = [...(this.#keysByLease.get(lease) ?? [])];
    if (keys.every((key) => sortKey(key) === key)) return keys.sort();
    const pairs = keys.map((key) => [sortKey(key), key] as const);
    return pairs.sort((a, b) => compareKeys(a[0], b[0])).map(([, key]) => key);
  }

  /** Returns the previous item. */
  put(given: string, value: Stored, lease: number): Item | undefined {
    const before = this.get(given);
    // Keeping the key's first string keeps the strings that a search compares close together in memory.
    const key = before?.key ?? given;
    const revision = this.revision + 1;
    const createRevision = before?.createRevision ?? revision;
    const after = itemOf([key, value, createRevision, revision, (before?.version ?? 0) + 1, lease]);
    this.#uncommitted.push({ revision, key, before, after, bytes: this.#replace(key, before, after) });
    return before;
  }

  /** @param before - The key's item, if the caller has already looked it up. */
  delete(key: string, before = this.get(key)): void {
    const bytes = this.#replace(key, before, undefined);
    this.#uncommitted.push({ revision: this.revision + 1, key, before, after: undefined, bytes });
  }

  /** Makes one revision and one event of the uncommitted writes, if there are any. */
  commit(meta: TimedMeta): void {
    const changes = this.#uncommitted;
    if (changes.length === 0) return;
    this.#uncommitted = [];
    this.revision += 1;
    const event: [...KeyEvent] = [this.jumpedTo];
    for (const { key, after } of changes) {
      if (after === undefined) event.push(key, null);
      else event.push(key, after.value, after.createRevision, after.modRevision, after.version, after.lease);
    }
    meta.emit(KEY_STREAM, event, { keys: changes.map(({ key }) => key), sequence: this.revision });
    for (const change of changes) {
      this.#undo.push(change);
      this.#undoBytes += change.bytes;
      this.#views.onChanged(change.before);
    }
    this.#views.trim(meta.time);
    const { historyEvents, historyBytes } = this.#limits;
    while (this.revision - this.oldestRevision > historyEvents || this.#undoBytes > historyBytes)
      this.#forget(this.oldestRevision + 1);
  }

  rollBack(): void {
    for (const { key, before, after } of this.#uncommitted.splice(0).reverse())
      this.#replace(key, after, before);
  }

  jump(by: number): void {
    this.revision += by;
    this.jumpedTo = this.revision;
    this.#views = new KeptViews();
    this.#undo = [];
    this.#undoStart = 0;
    this.#undoBytes = 0;
  }

  /** Returns the current rows in order. Takes constant time, and later writes do not affect the result. */
  freeze(): Iterable<Row> {
    const items = this.#tree.clone().values();
    return (function* () {
      for (const item of items) yield rowOf(item);
    })();
  }

  load(row: Row): void {
    this.#replace(row[0], undefined, itemOf(row));
  }

  /** Removes the changes of the oldest revision. Their empty slots are removed in bulk. */
  #forget(revision: number): void {
    const undo = this.#undo;
    for (let change = undo[this.#undoStart]; change?.revision === revision; change = undo[this.#undoStart]) {
      this.#undoBytes -= change.bytes;
      undo[this.#undoStart++] = undefined;
    }
    if (this.#undoStart * 2 <= undo.length) return;
    this.#undo = undo.slice(this.#undoStart);
    this.#undoStart = 0;
  }

  /** Returns a tree in which the range is as it was at revision `at`. The store may change between the steps. */
  *#rewound(bounds: Bounds, at: number): Steps<SortedMap<Item> | null> {
    if (at < this.oldestRevision || at > this.revision) return null;
    const tree = this.#tree.clone();
    const first = firstWhere(
      this.#undoStart,
      this.#undo.length,
      (index) => (this.#undo[index] as Change).revision > at,
    );
    const changes = this.#undo.slice(first) as Change[];
    const [from, to] = [sortKey(bounds[0]), bounds[1] === null ? null : sortKey(bounds[1])];
    // A step for each change would cost more than skipping one that lies outside the range.
    while (changes.length > 0) {
      let work = 0;
      for (const { key, before } of changes.splice(-sizes.undoStepChanges).reverse()) {
        const sorted = sortKey(key);
        if (sorted < from || (to !== null && sorted >= to)) continue;
        work += 1;
        if (before === undefined) tree.delete(sorted);
        else tree.set(sorted, before);
      }
      yield work + sizes.undoStepChanges / 8;
    }
    return tree;
  }

  /** Returns the size of both items. */
  #replace(key: string, before: Item | undefined, after: Item | undefined): number {
    if (after === undefined) this.#tree.delete(sortKey(key));
    else this.#tree.set(sortKey(key), after);
    const bytesBefore = before?.bytes ?? 0;
    const bytesAfter = after?.bytes ?? 0;
    this.bytes += bytesAfter - bytesBefore;
    this.memoryBytes += (after?.memoryBytes ?? 0) - (before?.memoryBytes ?? 0);
    this.hash = (this.hash + (after?.hash ?? 0) - (before?.hash ?? 0)) | 0;
    this.#reattach(key, before?.lease ?? 0, after?.lease ?? 0);
    return bytesBefore + bytesAfter;
  }

  #reattach(key: string, oldLease: number, newLease: number): void {
    if (oldLease === newLease) return;
    const oldKeys = this.#keysByLease.get(oldLease);
    if (oldKeys?.delete(key) && oldKeys.size === 0) this.#keysByLease.delete(oldLease);
    if (newLease !== 0) this.#keysByLease.getOrInsert(newLease, new Set()).add(key);
  }
}

/** Stops early after `bytesMax`. */
function pageOf(tree: SortedMap<Item>, [from, to]: Bounds, limit: number, bytesMax: number): Page {
  const low = sortKey(from);
  const count = Math.max(
    0,
    (to === null ? tree.size : countBelow(tree, sortKey(to))) - countBelow(tree, low),
  );
  const items: Item[] = [];
  let bytes = 0;
  for (const item of tree.values(low)) {
    if (items.length >= Math.min(count, limit)) break;
    bytes += item.bytes;
    if (bytes > bytesMax && items.length > 0) break;
    items.push(item);
  }
  return [count, items];
}
