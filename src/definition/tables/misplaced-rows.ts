import type { Undo } from './indexes.ts';
import { PREFIX_END } from './sort-key.ts';
import { Tree } from './tree.ts';

/** The memory that the two entries of a row take besides their text. */
const ROW_BYTES = 108;

/**
 * The rows of a table to which this code gives another key than the code that stored them. Like an index, this is not replicated
 * state. All keys are sort keys, and the computed one is empty if the key function fails for the row.
 */
export class MisplacedRows {
  /** Maps the stored key to the computed one. */
  readonly #byStored: Tree;
  /** Maps the computed key, a zero byte and the stored key to the stored key. */
  readonly #byComputed: Tree;

  constructor(byStored = new Tree(), byComputed = new Tree()) {
    this.#byStored = byStored;
    this.#byComputed = byComputed;
  }

  get size(): number {
    return this.#byStored.size;
  }

  get memoryBytes(): number {
    return this.#byStored.valueBytes + this.#byComputed.keyBytes + ROW_BYTES * this.size;
  }

  clone(): MisplacedRows {
    return new MisplacedRows(this.#byStored.clone(), this.#byComputed.clone());
  }

  add(stored: string, computed: string): void {
    this.#byStored.swap(stored, computed);
    if (computed !== '') this.#byComputed.swap(`${computed}\0${stored}`, stored);
  }

  delete(stored: string, undo: Undo | null): void {
    const computed = this.#byStored.get(stored);
    if (computed === undefined) return;
    this.#byStored.swap(stored, undefined);
    this.#byComputed.swap(`${computed}\0${stored}`, undefined);
    undo?.push(() => this.add(stored, computed));
  }

  /** Whether a row that is stored elsewhere now has this key. */
  belongsAt(key: string): boolean {
    return this.#byComputed.first(`${key}\0`, `${key}\x01`) !== undefined;
  }

  /** Whether the row that is stored here now has another key. */
  belongsElsewhere(key: string): boolean {
    return Boolean(this.#byStored.get(key));
  }

  /** Whether a range lacks a row that belongs in it, or holds one that does not. `high` is exclusive. */
  crosses(low: string, high: string): boolean {
    if (low === '' && high === PREFIX_END) return false;
    for (const tree of [this.#byComputed, this.#byStored])
      for (const other of tree.values(low, high))
        if (other !== '' && (other < low || other >= high)) return true;
    return false;
  }
}
