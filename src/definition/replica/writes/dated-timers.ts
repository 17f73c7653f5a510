import type { Database } from '../../tables/database.ts';
import { decodeRow } from '../../tables/row-reader.ts';
import { type Encoded, encodeRow } from '../../tables/row-writer.ts';
import { PREFIX_END } from '../../tables/sort-key.ts';
import type { Store } from '../../tables/store.ts';
import type { PendingDates } from './evaluation.ts';

export const DATES_TABLE = '#dates';

type DateRow = readonly [name: string, dateMs: number];

/**
 * Has a row for each pending timer that was set with a date. The node's own timers never see a wall clock, because leases
 * share them, and a clock that jumps must not end a lease early.
 */
export class DatedTimers implements PendingDates {
  readonly #database: Database;
  readonly #rows: Store;

  constructor(database: Database) {
    this.#database = database;
    this.#rows = database.add(DATES_TABLE, {
      key: ([name]: DateRow) => name,
      indexes: { date: ([, dateMs]: DateRow) => dateMs },
    });
  }

  get size(): number {
    return this.#rows.size;
  }

  get memoryBytes(): number {
    return this.#rows.memoryBytes;
  }

  nextDateMs(): number {
    return this.#first()?.[1] ?? Infinity;
  }

  nextDatedTimer(): string | undefined {
    return this.#first()?.[0];
  }

  has(name: string): boolean {
    return this.#rows.content.rows.get(this.#rows.sortKeyOf(name)) !== undefined;
  }

  set(name: string, dateMs: number): void {
    const row: DateRow = [name, dateMs];
    // `put` would refuse the longest names of timers as keys.
    this.#rows.write(this.#rows.sortKeyOf(name), encodeRow(row) as Encoded, this.#database.undo);
  }

  cancel(name: string): void {
    if (this.size > 0) this.#rows.delete(name, this.#database.undo);
  }

  #first(): DateRow | undefined {
    if (this.size === 0) return undefined;
    return decodeRow(this.#rows.treeOf('date').first('', PREFIX_END) as Encoded) as DateRow;
  }
}
