import { asData } from '../base/data.ts';
import { type Encoded, encodeRow } from './row-writer.ts';

/** Of a query that reads more than twice as many rows, only so many of the first and of the latest are sure to count. */
const ROWS_AT_EACH_END = 32_768;

/**
 * The places from which a running query may have taken a cursor: its input, and the rows that it has read. An encoding holds the
 * text of a cursor unchanged, so it can be searched for that.
 */
export class CursorSources {
  readonly #rows: Encoded[] = [];
  readonly #input: unknown;

  constructor(input: unknown) {
    this.#input = input;
  }

  add(row: Encoded): void {
    if (this.#rows.push(row) === 3 * ROWS_AT_EACH_END) this.#rows.splice(ROWS_AT_EACH_END, ROWS_AT_EACH_END);
  }

  /** A row alone does not vouch for a cursor, because the caller may have written a forged one there, as the name in a profile. */
  isStored(cursor: string): boolean {
    if (!this.#rows.some((row) => row.includes(cursor))) return false;
    return encodeRow(asData([this.#input], 'input'))?.includes(cursor) === false;
  }
}
