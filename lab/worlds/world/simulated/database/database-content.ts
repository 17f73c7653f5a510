import type { SimulatedRandom } from '../engine/random.ts';
import { SortedTable } from './sorted-table.ts';

/**
 * One put or delete in a simulated LevelDB. The key's bytes are stored as a string with one character per
 * byte.
 */
export interface TableChange {
  readonly key: string;
  /** The new value, or null to delete the key. */
  readonly value: Uint8Array | null;
}

export interface DatabaseEntry {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
}

/**
 * The contents of one simulated LevelDB, both durable and not yet synced. LevelDB appends each batch to a
 * single log, so a synced batch makes all earlier batches durable, and a power loss keeps a prefix of the
 * unsynced ones. Batches are atomic.
 */
export class DatabaseContent {
  /** The key-value pairs that reads see, including writes that are not synced yet. */
  table = new SortedTable();
  /**
   * False if LevelDB would refuse to open the database as corrupt. A handle that is already open keeps
   * working.
   */
  opens = true;
  #durable = new SortedTable();
  #logged: (readonly TableChange[])[] = [];
  /**
   * The most recent durable batches in LevelDB's write-ahead log, with the values they replaced, so that
   * simulated bit rot can undo them. Reopening starts a new log and clears this list.
   */
  #journal: JournalChange[][] = [];

  write(batch: readonly TableChange[], sync: boolean): void {
    applyBatch(this.table, batch);
    this.#logged.push(batch);
    if (sync) this.#makeDurable(this.#logged.length);
  }

  /**
   * Adds a failed or interrupted write to LevelDB's write-ahead log without applying it. The write becomes
   * visible when the database is reopened and replays that log.
   */
  logOnly(batch: readonly TableChange[]): void {
    this.#logged.push(batch);
  }

  /** Replays the write-ahead log and makes its contents durable, as LevelDB does when it opens. */
  reopen(): void {
    this.#makeDurable(this.#logged.length);
    this.#journal = [];
    this.table = this.#durable.copy();
  }

  losePower(random: SimulatedRandom): void {
    this.#makeDurable(random.integer(0, this.#logged.length + 1));
    this.#logged = [];
    this.table = this.#durable.copy();
  }

  /**
   * Simulates bit rot: corrupts durable data without any error from LevelDB (in the real LevelDB, one flipped
   * bit in its write-ahead log silently lost 45 of 60 synced writes). A changed value is visible immediately;
   * other damage appears when the database is reopened. The last synced batch is never lost on its own,
   * because the storage may have no other evidence of that sync yet, and so could not detect the loss
   * (docs/internals/decisions/0005).
   *
   * @returns false if there is no durable data.
   */
  rot(random: SimulatedRandom): boolean {
    if (this.#durable.size === 0) return false;
    const variant = random.integer(0, 8);
    if (variant === 0) this.#openEmpty();
    else if (variant > 5 || !(variant > 3 ? this.#restoreOldValue(random) : this.#loseBatches(random)))
      this.#flipBit(random);
    return true;
  }

  /** The total bytes of the database's keys and values, including writes that are not synced yet. */
  get size(): number {
    return this.table.bytes;
  }

  /** Returns a copy of all entries, sorted by key bytes. */
  entries(): DatabaseEntry[] {
    const view = this.table.view();
    const entries = view.keys.map((key) => ({
      key: new Uint8Array(Buffer.from(key, 'latin1')),
      value: view.value(key)?.slice() ?? new Uint8Array(),
    }));
    view.release();
    return entries;
  }

  /** Makes the first `count` unsynced batches durable. */
  #makeDurable(count: number): void {
    for (const batch of this.#logged.splice(0, count)) {
      this.#journal.push(batch.map(({ key }) => ({ key, before: this.#durable.get(key) ?? null })));
      applyBatch(this.#durable, batch);
    }
    this.#journal.splice(0, this.#journal.length - JOURNAL_BATCHES);
  }

  #openEmpty(): void {
    this.#durable = new SortedTable();
    this.#journal = [];
  }

  /**
   * Simulates corruption of LevelDB's write-ahead log by dropping a range of consecutive batches, as if their
   * puts and deletes had never happened.
   */
  #loseBatches(random: SimulatedRandom): boolean {
    const last = this.#journal.length - 1;
    if (last < 1) return false;
    const from = random.integer(0, last);
    const to = random.integer(from, last) + 1;
    const kept = new Set(this.#journal.slice(to).flatMap((batch) => batch.map(({ key }) => key)));
    for (const batch of this.#journal.splice(from, to - from).reverse()) {
      for (const { key, before } of batch.toReversed()) {
        if (!kept.has(key)) applyBatch(this.#durable, [{ key, value: before }]);
      }
    }
    return true;
  }

  /**
   * Simulates database corruption by reverting a random key to the value that it had before it was
   * overwritten or deleted.
   */
  #restoreOldValue(random: SimulatedRandom): boolean {
    const older = this.#journal.flat().filter(({ before }) => before !== null);
    const one = older[random.integer(0, Math.max(1, older.length))];
    if (one === undefined) return false;
    applyBatch(this.#durable, [{ key: one.key, value: one.before }]);
    return true;
  }

  #flipBit(random: SimulatedRandom): void {
    const view = this.#durable.view();
    const key = view.keys[random.integer(0, view.keys.length)] ?? '';
    view.release();
    const value = this.#durable.get(key) ?? new Uint8Array();
    const altered = value.slice();
    const at = random.integer(0, Math.max(1, value.length));
    altered[at] = (value[at] ?? 0) ^ (1 << random.integer(0, 8));
    if (this.table.get(key) === value) this.table.put(key, altered);
    this.#durable.put(key, altered);
  }
}

const JOURNAL_BATCHES = 128;

interface JournalChange {
  readonly key: string;
  /** The value that the key had before this put or delete, or null if the key did not exist. */
  readonly before: Uint8Array | null;
}

export function applyBatch(table: SortedTable, batch: readonly TableChange[]): void {
  for (const { key, value } of batch) {
    if (value === null) table.delete(key);
    else table.put(key, value);
  }
}
