/**
 * Returns a subset of `items` from which no item can be dropped. It tries to drop chunks of decreasing size, the earliest first.
 * One pass is enough if an item that is needed stays needed when others are dropped.
 *
 * @param holdsWithout - Returns whether the property still holds without all of these items.
 */
export function minimalSubset<Item>(
  items: readonly Item[],
  holdsWithout: (dropped: ReadonlySet<Item>) => boolean,
): Item[] {
  const dropped = new Set<Item>();
  let kept = [...items];
  for (let size = Math.ceil(kept.length / 2); size >= 1; size = size === 1 ? 0 : Math.ceil(size / 2)) {
    for (let from = 0; from < kept.length; from += size) {
      const chunk = kept.slice(from, from + size);
      for (const item of chunk) dropped.add(item);
      if (!holdsWithout(dropped)) for (const item of chunk) dropped.delete(item);
    }
    kept = kept.filter((item) => !dropped.has(item));
  }
  return kept;
}
