// A B+ tree from strings to strings, whose copies share their nodes. sorted-btree, which coordination uses,
// needs a second search to return the value that a write replaces, and two comparisons for each step.
// Searches are most of a command's cost.

/**
 * A node is split once it has more entries than this, and merged with a neighbor once it has fewer than a
 * quarter.
 */
const ENTRIES_MAX = 64;
const ENTRIES_MIN = ENTRIES_MAX / 4;

/**
 * In a leaf, `items` are the values of `keys`. In an inner node they are its children, and child i holds the
 * keys from `keys[i]` up to `keys[i + 1]`. The first key of the leftmost inner nodes is empty.
 */
interface TreeNode {
  keys: string[];
  items: (string | TreeNode)[];
  /** Only the tree that has this token may change the node. Any other copies it first. */
  readonly owner: object;
}

export class Tree {
  size = 0;
  /** The total lengths of the keys and of the values. */
  keyBytes = 0;
  valueBytes = 0;
  #token: object = {};
  #root: TreeNode = { keys: [], items: [], owner: this.#token };
  /** The number of inner nodes above each leaf. */
  #height = 0;

  /** Takes constant time. Both trees get a new token, so neither owns the nodes that they share. */
  clone(): Tree {
    const clone = new Tree();
    clone.size = this.size;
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
    if (root.keys.length > ENTRIES_MAX) {
      root = { keys: [''], items: [root], owner: this.#token };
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
  values(from: string, to: string, isReversed = false): Generator<string> {
    return valuesIn(this.#root, this.#height, from, to, isReversed);
  }

  keys(from = ''): Generator<string> {
    return keysIn(this.#root, this.#height, from);
  }

  #swapIn(node: TreeNode, level: number, key: string, value: string | undefined): string | undefined {
    const at = floorOf(node, key);
    if (level === 0) return this.#swapInLeaf(node, at, key, value);
    const child = this.#own(node.items[at] as TreeNode);
    node.items[at] = child;
    const before = this.#swapIn(child, level - 1, key, value);
    if (child.keys.length > ENTRIES_MAX) this.#split(node, at, key);
    else if (child.keys.length < ENTRIES_MIN) this.#merge(node, Math.max(0, at - 1));
    return before;
  }

  #swapInLeaf({ keys, items }: TreeNode, at: number, key: string, value?: string): string | undefined {
    const before = at >= 0 && keys[at] === key ? (items[at] as string) : undefined;
    if (value === undefined) {
      if (before === undefined) return undefined;
      keys.splice(at, 1);
      items.splice(at, 1);
      this.size -= 1;
      this.keyBytes -= key.length;
    } else if (before === undefined) {
      keys.splice(at + 1, 0, key);
      items.splice(at + 1, 0, value);
      this.size += 1;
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
    const cut = newKey >= (keys.at(-1) as string) ? keys.length - ENTRIES_MIN : keys.length >> 1;
    const owner = this.#token;
    const left = { keys: keys.slice(0, cut), items: items.slice(0, cut), owner };
    const right = { keys: keys.slice(cut), items: items.slice(cut), owner };
    parent.keys.splice(at + 1, 0, keys[cut] as string);
    parent.items.splice(at, 1, left, right);
  }

  /** Joins the children `at` and `at + 1`, and divides them again if the result is too large. */
  #merge(parent: TreeNode, at: number): void {
    const [left, right] = [parent.items[at] as TreeNode, parent.items[at + 1] as TreeNode];
    const keys = left.keys.concat(right.keys);
    parent.keys.splice(at + 1, 1);
    parent.items.splice(at, 2, { keys, items: left.items.concat(right.items), owner: this.#token });
    if (keys.length > ENTRIES_MAX) this.#split(parent, at);
  }

  #own(node: TreeNode): TreeNode {
    const owner = this.#token;
    return node.owner === owner ? node : { keys: node.keys.slice(), items: node.items.slice(), owner };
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

function* keysIn(node: TreeNode, level: number, from: string): Generator<string> {
  const first = floorOf(node, from);
  if (level === 0) yield* node.keys.slice(node.keys[first] === from ? first : first + 1);
  else
    for (const child of node.items.slice(Math.max(0, first)))
      yield* keysIn(child as TreeNode, level - 1, from);
}

function* valuesIn(
  node: TreeNode,
  level: number,
  from: string,
  to: string,
  isReversed: boolean,
): Generator<string> {
  let [first, last] = [floorOf(node, from), floorOf(node, to)];
  if (first < 0 || (level === 0 && node.keys[first] !== from)) first += 1;
  if (node.keys[last] === to) last -= 1;
  for (let step = 0; step <= last - first; step += 1) {
    const item = node.items[isReversed ? last - step : first + step];
    if (level === 0) yield item as string;
    else yield* valuesIn(item as TreeNode, level - 1, from, to, isReversed);
  }
}
