import { asData } from '../data.ts';
import { type Encoded, encodeRow } from './row-writer.ts';

/**
 * The places from which a running query may have taken a cursor: its input, and the rows that it has read. An encoding holds the
 * text of a cursor unchanged, so it can be searched for that.
 */
export class CursorSources {
  readonly rows: Encoded[] = [];
  readonly #input: unknown;

  constructor(input: unknown) {
    this.#input = input;
  }

  /** A row alone does not vouch for a cursor, because the caller may have written a forged one there, as the name in a profile. */
  isStored(cursor: string): boolean {
    if (!this.rows.some((row) => row.includes(cursor))) return false;
    return encodeRow(asData([this.#input], 'input'))?.includes(cursor) === false;
  }
}
