/** Converts an item to and from a row of at most `width` values. `read` takes them in the order of `write`. */
export interface RowFormat<T> {
  readonly width: number;
  write(item: T): readonly unknown[];
  read(next: <V>() => V): T;
}

/**
 * A list that keeps its items outside the heap, in four bytes for each value. Every access builds a new object.
 *
 * An even cell holds an integer, as its distance from the first one in that column. An odd cell refers to any other
 * value, which stays on the heap once for the whole list.
 */
export class PackedList<T> implements Iterable<T> {
  readonly #format: RowFormat<T>;
  readonly #bases: number[] = [];
  readonly #others: unknown[] = [];
  readonly #otherCells = new Map<unknown, number>();
  #cells = new Int32Array(0);
  length = 0;

  constructor(format: RowFormat<T>, items: Iterable<T> = []) {
    this.#format = format;
    for (const item of items) this.push(item);
  }

  push(item: T): void {
    this.replace(this.length, this.length, [item]);
  }

  /** Replaces the items from position `from` up to, but not including, `to`. */
  replace(from: number, to: number, items: readonly T[]): void {
    const { width, write } = this.#format;
    const length = this.length + items.length - (to - from);
    if (length * width > this.#cells.length) {
      const grown = new Int32Array(Math.ceil(1.5 * length) * width);
      grown.set(this.#cells);
      this.#cells = grown;
    }
    if (to < this.length)
      this.#cells.copyWithin((from + items.length) * width, to * width, this.length * width);
    this.length = length;
    let start = from * width;
    for (const item of items) {
      const row = write(item);
      for (let column = 0; column < row.length; column += 1)
        this.#cells[start + column] = this.#cellOf(row[column], column);
      start += width;
    }
  }

  /** A negative position counts from the end. */
  at(position: number): T | undefined {
    const row = position < 0 ? this.length + position : position;
    if (row < 0 || row >= this.length) return undefined;
    const start = row * this.#format.width;
    let column = -1;
    return this.#format.read(<V>() => {
      const cell = this.#cells[start + ++column] as number;
      return (cell & 1 ? this.#others[cell >> 1] : (this.#bases[column] as number) + (cell >> 1)) as V;
    });
  }

  /** Ends at the length that the list had at the start, or earlier if it has shrunk. */
  *[Symbol.iterator](): Generator<T> {
    for (let row = 0, end = this.length; row < Math.min(end, this.length); row += 1) yield this.at(row) as T;
  }

  *filter(isKept: (item: T) => boolean): Generator<T> {
    for (const item of this) if (isKept(item)) yield item;
  }

  #cellOf(value: unknown, column: number): number {
    if (typeof value === 'number' && Number.isSafeInteger(value)) {
      this.#bases[column] ??= value;
      const distance = value - this.#bases[column];
      if (Math.abs(distance) < 2 ** 30) return distance << 1;
    }
    if (!this.#otherCells.has(value)) this.#otherCells.set(value, 2 * this.#others.push(value) - 1);
    return this.#otherCells.get(value) as number;
  }
}
