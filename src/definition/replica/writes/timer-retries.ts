import type { FailingTimers } from '../../../common/status/node-status.ts';
import { backoffMs } from '../../../platform/backoff.ts';
import { storedMessage } from '../../protocol/writes-entry.ts';
import type { Database } from '../../tables/database.ts';
import { decodeRow } from '../../tables/row-reader.ts';
import { type Encoded, encodeRow } from '../../tables/row-writer.ts';
import { PREFIX_END } from '../../tables/sort-key.ts';
import type { Store } from '../../tables/store.ts';

type RetryRow = readonly [name: string, attempts: number, message: string];

const BACKOFF = { fromMs: 1000, toMs: 300_000 };
/** A row takes more memory than its timer. In a severe shortage, further timers get none, and wait for the longest delay. */
const ROWS_WHILE_SHORT_MAX = 1000;

/** Has a row for each pending timer whose handler has failed. So its backoff survives elections, and every member shows it. */
export class TimerRetries {
  readonly #database: Database;
  readonly #rows: Store;

  constructor(database: Database) {
    this.#database = database;
    this.#rows = database.add('#retries', { key: ([name]: RetryRow) => name, indexes: {} });
  }

  /** Returns the delay before the next attempt. */
  onFailed(name: string, error: Error, isShortOfMemory: boolean): number {
    const [, attempts = 0] = (this.#rows.get(name) ?? []) as Partial<RetryRow>;
    if (isShortOfMemory && attempts === 0 && this.#rows.size >= ROWS_WHILE_SHORT_MAX) return BACKOFF.toMs;
    const row: RetryRow = [name, attempts + 1, storedMessage(error)];
    // `put` would refuse the longest names of timers as keys.
    this.#rows.write(this.#rows.sortKeyOf(name), encodeRow(row) as Encoded, this.#database.undo);
    return backoffMs(BACKOFF, attempts);
  }

  /** Called when a timer ends, or a handler sets it again. */
  forget(name: string): void {
    if (this.#rows.size > 0) this.#rows.delete(name, this.#database.undo);
  }

  status(): FailingTimers | null {
    const [first] = this.#rows.content.rows.values('', PREFIX_END);
    if (first === undefined) return null;
    const [name, attempts, message] = decodeRow(first) as RetryRow;
    return { count: this.#rows.size, example: { name, attempts, message } };
  }
}
