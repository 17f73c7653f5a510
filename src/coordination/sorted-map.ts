import { EmptyBTree } from 'sorted-btree';

/** The part of sorted-btree's class that Kontiki uses. Its keys are sort keys; see `sortKey`. */
export interface SortedMap<Value> {
  readonly size: number;
  get(key: string): Value | undefined;
  set(key: string, value: Value): boolean;
  delete(key: string): boolean;
  values(firstKey?: string): IterableIterator<Value>;
  /** Takes constant time: the two trees share their nodes, and copy one before they change it. */
  clone(): SortedMap<Value>;
}

// The class is the default export of a CommonJS module, which Node.js and bundlers import differently.
const BTree = EmptyBTree.constructor as new <Value>(
  entries: undefined,
  compare: typeof compareKeys,
) => SortedMap<Value>;

export const compareKeys = (a: string, b: string): number => (a < b ? -1 : a === b ? 0 : 1);

export const sortedMap = <Value>(): SortedMap<Value> => new BTree(undefined, compareKeys);

/** A node of the tree. In an inner node, `keys` has the highest key of each child. */
interface TreeNode {
  readonly keys: readonly string[];
  readonly children?: readonly TreeNode[];
  size(): number;
}

/**
 * Counts the keys below `key` in logarithmic time. sorted-btree keeps the size of every node, but offers no such call,
 * so this reads its nodes. The dependency's version is pinned, and a test compares the result with a plain count.
 */
export function countBelow(map: SortedMap<unknown>, key: string): number {
  let count = 0;
  let node: TreeNode | undefined = (map as unknown as { readonly _root: TreeNode })._root;
  while (node !== undefined) {
    const { keys, children }: TreeNode = node;
    let at = 0;
    for (; at < keys.length && (keys[at] as string) < key; at += 1) count += children?.[at]?.size() ?? 1;
    node = children?.[at];
  }
  return count;
}
