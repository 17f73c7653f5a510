/**
 * A `Map` for long-lived collections whose entries are added and deleted at a high rate.
 *
 * V8 allocates a new backing table whenever a map's table fills up, and each old table points to its
 * successor. Once one table is promoted to the old generation, everything that its successors ever held stays
 * reachable until the next major GC, long after it was deleted. The collector then copies a thousand times as
 * much, and an entry costs six times as much. To break the chain, this class periodically copies the live
 * entries into a new `Map`.
 */
export class RenewedMap<Key, Value> {
  #map: Map<Key, Value>;
  #untilRenewed = RENEWED_AFTER;

  constructor(entries: Iterable<readonly [Key, Value]> = []) {
    this.#map = new Map(entries);
  }

  get size(): number {
    return this.#map.size;
  }

  get(key: Key): Value | undefined {
    return this.#map.get(key);
  }

  has(key: Key): boolean {
    return this.#map.has(key);
  }

  /**
   * Do not call this during iteration: it may replace the underlying map, and the iterator would then yield
   * entries that have since been deleted.
   */
  set(key: Key, value: Value): void {
    this.#untilRenewed -= 1;
    if (this.#untilRenewed < 0) {
      if (this.#map.size <= RENEWED_SIZE_MAX) this.#map = new Map(this.#map);
      this.#untilRenewed = RENEWED_AFTER + 4 * this.#map.size;
    }
    this.#map.set(key, value);
  }

  delete(key: Key): boolean {
    return this.#map.delete(key);
  }

  clear(): void {
    this.#map = new Map();
  }

  /** Iterates in insertion order, as does `values`. */
  keys(): IterableIterator<Key> {
    return this.#map.keys();
  }

  values(): IterableIterator<Value> {
    return this.#map.values();
  }

  [Symbol.iterator](): IterableIterator<[Key, Value]> {
    return this.#map.entries();
  }
}

/**
 * A `RenewedMap` copies its entries into a new `Map` after this many `set` calls, plus four per live entry.
 * The per-entry part keeps the amortized cost of copying low.
 */
const RENEWED_AFTER = 1000;
/** A larger map is not copied, because that would block the event loop. Its table fills up only rarely. */
const RENEWED_SIZE_MAX = 65_536;
