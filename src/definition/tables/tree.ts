// A B+ tree from strings to strings, whose copies share their nodes. sorted-btree, which coordination uses,
// needs a second search to return the value that a write replaces, and two comparisons for each step.
// Searches are most of a command's cost.

const ENTRIES_MAX = 64;

/**
 * In a leaf, `items` are the values of `keys`. In an inner node they are its children, and child i holds the
 * keys from `keys[i]` up to `keys[i + 1]`. The first key of the leftmost inner nodes is empty.
 */
interface TreeNode {
  keys: string[];
  items: (string | TreeNode)[];
  /** The number of values in this node, or below it. */
  size: number;
  /** Only the tree that has this token may change the node. Any other copies it first. */
  readonly owner: object;
}

/** The items of a node that lie in a range. Both positions are inclusive. */
interface Span {
  readonly node: TreeNode;
  readonly first: number;
  readonly last: number;
}

export class Tree {
  /** The total lengths of the keys and of the values. */
  keyBytes = 0;
  valueBytes = 0;
  #token: object = {};
  #root: TreeNode = this.#node([], []);
  /** The number of inner nodes above each leaf. */
  #height = 0;
  readonly #entriesMax: number;
  readonly #entriesMin: number;

  /**
   * @param entriesMax - A node is split once it has more entries than this, and merged with a neighbor once it has fewer
   *   than a quarter. It is at least 3, and has no effect on any result.
   */
  constructor(entriesMax = ENTRIES_MAX) {
    this.#entriesMax = entriesMax;
    this.#entriesMin = Math.max(2, entriesMax >> 2);
  }

  get size(): number {
    return this.#root.size;
  }

  /** Takes constant time. Both trees get a new token, so neither owns the nodes that they share. */
  clone(): Tree {
    const clone = new Tree(this.#entriesMax);
    clone.keyBytes = this.keyBytes;
    clone.valueBytes = this.valueBytes;
    clone.#root = this.#root;
    clone.#height = this.#height;
    this.#token = {};
    return clone;
  }

  get(key: string): string | undefined {
    let node = this.#root;
    for (let level = this.#height; level > 0; level -= 1) node = node.items[floorOf(node, key)] as TreeNode;
    const at = floorOf(node, key);
    return at >= 0 && node.keys[at] === key ? (node.items[at] as string) : undefined;
  }

  /** Stores a value, or deletes the key if `value` is undefined. Returns the previous value. */
  swap(key: string, value: string | undefined): string | undefined {
    let root = this.#own(this.#root);
    const before = this.#swapIn(root, this.#height, key, value);
    if (root.keys.length > this.#entriesMax) {
      root = this.#node([''], [root]);
      this.#height += 1;
      this.#split(root, 0, key);
    } else if (this.#height > 0 && root.keys.length === 1) {
      root = root.items[0] as TreeNode;
      this.#height -= 1;
    }
    this.#root = root;
    return before;
  }

  /**
   * Yields the values whose keys lie from `from` up to `to`, exclusive. The tree must not change meanwhile.
   */
  *values(from: string, to: string, isReversed = false): Generator<string> {
    for (const { node, first, last } of spansIn(this.#root, this.#height, { from, to, isReversed }))
      for (let step = 0; step <= last - first; step += 1)
        yield node.items[isReversed ? last - step : first + step] as string;
  }

  /** Like `values`, with the keys. */
  *entries(from: string, to: string, isReversed = false): Generator<readonly [key: string, value: string]> {
    for (const { node, first, last } of spansIn(this.#root, this.#height, { from, to, isReversed }))
      for (let step = 0; step <= last - first; step += 1) {
        const at = isReversed ? last - step : first + step;
        yield [node.keys[at] as string, node.items[at] as string];
      }
  }

  /** Returns the first of `values`, with a single search. */
  first(from: string, to: string): string | undefined {
    return firstIn(this.#root, this.#height, from, to);
  }

  /** Returns the number of `values`, with two searches. */
  count(from: string, to: string): number {
    return Math.max(0, countBelow(this.#root, this.#height, to) - countBelow(this.#root, this.#height, from));
  }

  /** Returns the entry that has `position` entries before it. The position must be less than `size`. */
  entryAt(position: number): readonly [key: string, value: string] {
    let node = this.#root;
    let at = position;
    for (let level = this.#height; level > 0; level -= 1)
      for (const child of node.items as TreeNode[]) {
        node = child;
        if (at < child.size) break;
        at -= child.size;
      }
    return [node.keys[at] as string, node.items[at] as string];
  }

  keys(): Generator<string> {
    return keysIn(this.#root, this.#height);
  }

  #swapIn(node: TreeNode, level: number, key: string, value: string | undefined): string | undefined {
    const at = floorOf(node, key);
    if (level === 0) return this.#swapInLeaf(node, at, key, value);
    const child = this.#own(node.items[at] as TreeNode);
    node.items[at] = child;
    const before = this.#swapIn(child, level - 1, key, value);
    node.size += Number(value !== undefined) - Number(before !== undefined);
    if (child.keys.length > this.#entriesMax) this.#split(node, at, key);
    else if (child.keys.length < this.#entriesMin) this.#merge(node, Math.max(0, at - 1));
    return before;
  }

  #swapInLeaf(leaf: TreeNode, at: number, key: string, value?: string): string | undefined {
    const { keys, items } = leaf;
    const before = at >= 0 && keys[at] === key ? (items[at] as string) : undefined;
    if (value === undefined) {
      if (before === undefined) return undefined;
      keys.splice(at, 1);
      items.splice(at, 1);
      leaf.size -= 1;
      this.keyBytes -= key.length;
    } else if (before === undefined) {
      keys.splice(at + 1, 0, key);
      items.splice(at + 1, 0, value);
      leaf.size += 1;
      this.keyBytes += key.length;
    } else items[at] = value;
    this.valueBytes += (value?.length ?? 0) - (before?.length ?? 0);
    return before;
  }

  /**
   * Keys often arrive in ascending order, as in a restore. If `newKey` is at its end, the left part therefore
   * stays fuller.
   */
  #split(parent: TreeNode, at: number, newKey = ''): void {
    const { keys, items } = parent.items[at] as TreeNode;
    const cut = newKey >= (keys.at(-1) as string) ? keys.length - this.#entriesMin : keys.length >> 1;
    const left = this.#node(keys.slice(0, cut), items.slice(0, cut));
    const right = this.#node(keys.slice(cut), items.slice(cut));
    parent.keys.splice(at + 1, 0, keys[cut] as string);
    parent.items.splice(at, 1, left, right);
  }

  /** Joins the children `at` and `at + 1`, and divides them again if the result is too large. */
  #merge(parent: TreeNode, at: number): void {
    const [left, right] = [parent.items[at] as TreeNode, parent.items[at + 1] as TreeNode];
    const keys = left.keys.concat(right.keys);
    parent.keys.splice(at + 1, 1);
    parent.items.splice(at, 2, this.#node(keys, left.items.concat(right.items)));
    if (keys.length > this.#entriesMax) this.#split(parent, at);
  }

  #node(keys: string[], items: TreeNode['items']): TreeNode {
    const size = typeof items[0] === 'string' ? items.length : sizeOf(items);
    return { keys, items, size, owner: this.#token };
  }

  #own(node: TreeNode): TreeNode {
    const owner = this.#token;
    if (node.owner === owner) return node;
    return { keys: node.keys.slice(), items: node.items.slice(), size: node.size, owner };
  }
}

/** Returns the position of the last key that is not greater than `key`, or -1 if there is none. */
function floorOf({ keys }: TreeNode, key: string): number {
  let low = 0;
  let high = keys.length;
  while (low < high) {
    const middle = (low + high) >> 1;
    if (key < (keys[middle] as string)) high = middle;
    else low = middle + 1;
  }
  return low - 1;
}

function* keysIn(node: TreeNode, level: number): Generator<string> {
  if (level === 0) yield* node.keys;
  else for (const child of node.items) yield* keysIn(child as TreeNode, level - 1);
}

function spanOf(node: TreeNode, level: number, from: string, to: string): Span {
  const last = floorOf(node, to);
  return { node, first: startOf(node, level, from), last: node.keys[last] === to ? last - 1 : last };
}

/** Returns the position of the first item that can hold `from` or a greater key. */
function startOf(node: TreeNode, level: number, from: string): number {
  const at = floorOf(node, from);
  return at < 0 || (level === 0 && node.keys[at] !== from) ? at + 1 : at;
}

/** Yields the spans of the leaves. */
function* spansIn(
  node: TreeNode,
  level: number,
  range: { readonly from: string; readonly to: string; readonly isReversed: boolean },
): Generator<Span> {
  const span = spanOf(node, level, range.from, range.to);
  const { first, last } = span;
  if (level === 0) yield span;
  else
    for (let step = 0; step <= last - first; step += 1)
      yield* spansIn(node.items[range.isReversed ? last - step : first + step] as TreeNode, level - 1, range);
}

function firstIn(node: TreeNode, level: number, from: string, to: string): string | undefined {
  const { keys, items } = node;
  for (let at = startOf(node, level, from); at < keys.length && (keys[at] as string) < to; at += 1) {
    const found = level === 0 ? (items[at] as string) : firstIn(items[at] as TreeNode, level - 1, from, to);
    if (found !== undefined) return found;
  }
}

function countBelow(node: TreeNode, level: number, key: string): number {
  const at = startOf(node, level, key);
  if (level === 0) return at;
  return sizeOf(node.items.slice(0, at)) + countBelow(node.items[at] as TreeNode, level - 1, key);
}

function sizeOf(children: TreeNode['items']): number {
  return children.reduce((size, child) => size + (child as TreeNode).size, 0);
}
