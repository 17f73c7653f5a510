import { decodeRow } from './row-reader.ts';
import type { Encoded } from './row-writer.ts';
import { sortKey } from './sort-key.ts';
import type { Tree } from './tree.ts';

/** A check decodes its row, so after so many writes only a sample is checked. A restore checks every row. */
const FIRST_WRITES = 10_000;
const WRITES_PER_SAMPLE = 61;
const EXAMPLES_MAX = 100;

/** Notices if this code gives a stored row another key than the code that wrote it. */
export class KeyCheck {
  readonly #keyOf: (row: never) => unknown;
  readonly #examples = new Set<string>();
  #writes = 0;

  constructor(keyOf: (row: never) => unknown) {
    this.#keyOf = keyOf;
  }

  sample(key: string, row: Encoded): void {
    this.#writes += 1;
    if (this.#writes <= FIRST_WRITES || this.#writes % WRITES_PER_SAMPLE === 0)
      this.check(key, decodeRow(row));
  }

  check(key: string, row: unknown): void {
    if (this.#examples.size < EXAMPLES_MAX && !this.#agrees(key, row)) this.#examples.add(key);
  }

  hasMisplacedRow(rows: Tree): boolean {
    for (const key of this.#examples) {
      const row = rows.get(key);
      if (row !== undefined && !this.#agrees(key, decodeRow(row))) return true;
      this.#examples.delete(key);
    }
    return false;
  }

  #agrees(key: string, row: unknown): boolean {
    try {
      return sortKey(this.#keyOf(row as never)) === key;
    } catch {
      return false;
    }
  }
}
