/**
 * A key-value table sorted by key bytes. Keys are strings with one character per byte, because such strings
 * compare in byte order, and quickly.
 */
export class SortedTable {
  #keys: string[] = [];
  #values = new Map<string, Uint8Array>();
  #readers = 0;
  #bytes = 0;

  get size(): number {
    return this.#keys.length;
  }

  /** The total bytes of all keys and values. */
  get bytes(): number {
    return this.#bytes;
  }

  get(key: string): Uint8Array | undefined {
    return this.#values.get(key);
  }

  put(key: string, value: Uint8Array): void {
    this.#copyOnWrite();
    const before = this.#values.get(key);
    if (before === undefined) {
      const last = this.#keys.at(-1);
      // Fast path: the keys under which the Raft log is stored increase, so most inserts go at the end.
      if (last === undefined || last < key) this.#keys.push(key);
      else this.#keys.splice(this.firstAtOrAfter(key), 0, key);
      this.#bytes += key.length;
    }
    this.#values.set(key, value);
    this.#bytes += value.length - (before?.length ?? 0);
  }

  delete(key: string): void {
    const before = this.#values.get(key);
    if (before === undefined) return;
    this.#copyOnWrite();
    this.#keys.splice(this.firstAtOrAfter(key), 1);
    this.#values.delete(key);
    this.#bytes -= key.length + before.length;
  }

  /**
   * Returns the position of the first key that is greater than or equal to `key`, or `size` if there is none.
   */
  firstAtOrAfter(key: string): number {
    return firstAtOrAfter(this.#keys, key);
  }

  copy(): SortedTable {
    const copy = new SortedTable();
    copy.#keys = [...this.#keys];
    copy.#values = new Map(this.#values);
    copy.#bytes = this.#bytes;
    return copy;
  }

  /**
   * Returns a snapshot that later changes do not affect. This is cheap, because the table copies its data
   * only if it is modified while a view is open.
   */
  view(): TableView {
    this.#readers += 1;
    const keys = this.#keys;
    const values = this.#values;
    return {
      keys,
      value: (key) => values.get(key),
      firstAtOrAfter: (key) => firstAtOrAfter(keys, key),
      release: () => {
        if (keys === this.#keys && this.#readers > 0) this.#readers -= 1;
      },
    };
  }

  /**
   * Called before each change to the table. If snapshots from `view()` are still open, they keep the current
   * data and the table continues with a copy.
   */
  #copyOnWrite(): void {
    if (this.#readers === 0) return;
    this.#keys = [...this.#keys];
    this.#values = new Map(this.#values);
    this.#readers = 0;
  }
}

export interface TableView {
  readonly keys: readonly string[];
  value(key: string): Uint8Array | undefined;
  firstAtOrAfter(key: string): number;
  /**
   * Releases this snapshot of the table, so that later writes need not copy the table's data to preserve it.
   * Call it exactly once.
   */
  release(): void;
}

function firstAtOrAfter(keys: readonly string[], key: string): number {
  let low = 0;
  let high = keys.length;
  while (low < high) {
    const middle = (low + high) >> 1;
    if ((keys[middle] as string) < key) low = middle + 1;
    else high = middle;
  }
  return low;
}
