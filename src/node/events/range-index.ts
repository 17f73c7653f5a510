import { firstWhere } from '../../common/collections/binary-search.ts';
import type { KeyRange } from '../../common/subscriptions/subscription.ts';

/** A key range whose bounds are sort keys (see `sortKeyOf`). `to` is null if there is no upper bound. */
export interface SortedRange {
  readonly from: string;
  readonly to: string | null;
}

/**
 * Returns a string that JavaScript's operators order as the UTF-8 bytes of `key` are ordered. The orders differ only
 * in that UTF-16 puts surrogates, which encode the highest code points, below U+E000.
 */
export function sortKeyOf(key: string): string {
  if (!/[\ud800-\uffff]/.test(key)) return key;
  return key.replace(/[\ud800-\uffff]/g, (character) => {
    const unit = character.charCodeAt(0);
    return String.fromCharCode(unit < 0xe000 ? unit + 0x2000 : unit - 0x800);
  });
}

export function sortedRange({ from, to }: KeyRange): SortedRange {
  return { from: sortKeyOf(from), to: to === undefined ? null : sortKeyOf(to) };
}

export interface RangeEntry<Value> extends SortedRange {
  readonly value: Value;
  /** Orders the entries whose ranges start at the same key. */
  readonly serial: number;
  readonly priority: number;
  left: RangeEntry<Value> | null;
  right: RangeEntry<Value> | null;
  /** The highest `to` in this subtree. */
  end: string | null;
}

/**
 * Finds the ranges that contain a key, without visiting the others. It is an interval tree: a treap ordered by the
 * start of the range, in which each entry also knows the highest end in its subtree.
 */
export class RangeIndex<Value> {
  #root: RangeEntry<Value> | null = null;
  #serial = 0;

  add({ from, to }: SortedRange, value: Value): RangeEntry<Value> {
    this.#serial += 1;
    const serial = this.#serial;
    const entry = { from, to, value, serial, priority: hash(serial), left: null, right: null, end: to };
    this.#root = insert(this.#root, entry);
    return entry;
  }

  delete(entry: RangeEntry<Value>): void {
    this.#root = remove(this.#root, entry);
  }

  /** Calls `visit` once for each range that contains any of the keys. It must not change the index. */
  forEachContaining(keys: readonly string[], visit: (value: Value) => void): void {
    if (this.#root !== null) search(this.#root, keys.map(sortKeyOf).sort(), 0, visit);
  }
}

type Tree<Value> = RangeEntry<Value> | null;

/** @param first - The position of the first key that a range in this tree can contain. */
function search<Value>(
  tree: Tree<Value>,
  keys: readonly string[],
  first: number,
  visit: (value: Value) => void,
): void {
  for (let entry = tree, at = first; entry !== null && isBelow(keys[at], entry.end); entry = entry.right) {
    search(entry.left, keys, at, visit);
    const { from } = entry;
    at = firstWhere(at, keys.length, (middle) => (keys[middle] as string) >= from);
    if (isBelow(keys[at], entry.to)) visit(entry.value);
  }
}

const isBelow = (key: string | undefined, end: string | null): boolean =>
  key !== undefined && (end === null || key < end);

function insert<Value>(tree: Tree<Value>, entry: RangeEntry<Value>): RangeEntry<Value> {
  if (tree === null) return entry;
  const [side, other] = precedes(entry, tree) ? (['left', 'right'] as const) : (['right', 'left'] as const);
  const child = insert(tree[side], entry);
  if (child.priority <= tree.priority) {
    tree[side] = child;
    return withEnd(tree);
  }
  tree[side] = child[other];
  child[other] = withEnd(tree);
  return withEnd(child);
}

function remove<Value>(tree: Tree<Value>, entry: RangeEntry<Value>): Tree<Value> {
  if (tree === null) return null;
  if (tree === entry) return join(tree.left, tree.right);
  if (precedes(entry, tree)) tree.left = remove(tree.left, entry);
  else tree.right = remove(tree.right, entry);
  return withEnd(tree);
}

function join<Value>(left: Tree<Value>, right: Tree<Value>): Tree<Value> {
  if (left === null || right === null) return left ?? right;
  if (left.priority > right.priority) {
    left.right = join(left.right, right);
    return withEnd(left);
  }
  right.left = join(left, right.left);
  return withEnd(right);
}

function precedes<Value>(a: RangeEntry<Value>, b: RangeEntry<Value>): boolean {
  return a.from === b.from ? a.serial < b.serial : a.from < b.from;
}

function withEnd<Value>(entry: RangeEntry<Value>): RangeEntry<Value> {
  let end = entry.to;
  for (const child of [entry.left, entry.right])
    if (child !== null && end !== null && (child.end === null || child.end > end)) end = child.end;
  entry.end = end;
  return entry;
}

/** Scatters consecutive numbers. The tree stays balanced without drawing from the node's random source. */
function hash(serial: number): number {
  const mixed = Math.imul(serial ^ (serial >>> 16), 0x45d9f3b);
  const again = Math.imul(mixed ^ (mixed >>> 16), 0x45d9f3b);
  return again ^ (again >>> 16);
}
