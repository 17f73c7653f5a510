import { EmptyBTree } from 'sorted-btree';
import type { TimedMeta } from '../../index.ts';
import { contains, sortKey } from '../key-order.ts';
import { KEY_STREAM, type KeyEvent, type Row, type Stored } from '../protocol.ts';
import { type Item, itemOf, rowOf } from './item.ts';

/** The limits of the history that serves watches and reads at earlier revisions. */
export interface HistoryLimits {
  readonly historyEvents: number;
  readonly historyBytes: number;
}

/** The part of sorted-btree's class that the store uses. */
interface Tree {
  readonly size: number;
  get(key: string): Item | undefined;
  set(key: string, item: Item): boolean;
  delete(key: string): boolean;
  maxKey(): string | undefined;
  values(firstKey?: string): IterableIterator<Item>;
  /** Without a callback, counts the keys a leaf at a time. */
  forRange(low: string, high: string, includeHigh: boolean): number;
  /** Takes constant time: the two trees share their nodes, and copy one before they change it. */
  clone(): Tree;
}

// The class is the default export of a CommonJS module, which Node.js and bundlers import differently.
const BTree = EmptyBTree.constructor as new (entries: undefined, compare: typeof compareKeys) => Tree;
const compareKeys = (a: string, b: string): number => (a < b ? -1 : a === b ? 0 : 1);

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
  /** The sum of the items' hashes. */
  hash = 0;
  readonly #tree = new BTree(undefined, compareKeys);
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

  /** The oldest revision that `range` can read. */
  get oldestRevision(): number {
    const oldest = this.#undo[this.#undoStart];
    return oldest === undefined ? this.revision : oldest.revision - 1;
  }

  get(key: string): Item | undefined {
    return this.#tree.get(sortKey(key));
  }

  /** Returns the number of keys in the range, and the first `limit` items. Stops early after `bytesMax`. */
  range(
    from: string,
    to: string | null,
    limit: number,
    bytesMax: number,
    at = this.revision,
  ): [count: number, items: Item[]] {
    const tree = at === this.revision ? this.#tree : this.#rewound(from, to, at);
    const low = sortKey(from);
    const high = to === null ? (tree.maxKey() ?? '') : sortKey(to);
    const count = low > high ? 0 : tree.forRange(low, high, to === null);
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

  countOfLease(lease: number): number {
    return this.#keysByLease.get(lease)?.size ?? 0;
  }

  /** Returns the keys that are attached to a lease, in order. */
  keysOfLease(lease: number): string[] {
    return [...(this.#keysByLease.get(lease) ?? [])].sort((a, b) => compareKeys(sortKey(a), sortKey(b)));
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

  delete(key: string): void {
    const before = this.get(key);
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
    }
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

  /** Returns a tree in which the given range is as it was at revision `at`. */
  #rewound(from: string, to: string | null, at: number): Tree {
    const tree = this.#tree.clone();
    for (let index = this.#undo.length - 1; index >= this.#undoStart; index -= 1) {
      const { revision, key, before } = this.#undo[index] as Change;
      if (revision <= at) break;
      if (!contains([from, to], key)) continue;
      if (before === undefined) tree.delete(sortKey(key));
      else tree.set(sortKey(key), before);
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
    this.hash = (this.hash + (after?.hash ?? 0) - (before?.hash ?? 0)) | 0;
    this.#reattach(key, before?.lease ?? 0, after?.lease ?? 0);
    return bytesBefore + bytesAfter;
  }

  #reattach(key: string, oldLease: number, newLease: number): void {
    if (oldLease === newLease) return;
    const oldKeys = this.#keysByLease.get(oldLease);
    if (oldKeys?.delete(key) && oldKeys.size === 0) this.#keysByLease.delete(oldLease);
    if (newLease !== 0)
      this.#keysByLease.set(newLease, (this.#keysByLease.get(newLease) ?? new Set()).add(key));
  }
}
