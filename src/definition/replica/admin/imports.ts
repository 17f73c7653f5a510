// An import adds the rows whose keys are absent, and replaces none. So a batch can be repeated after a lost answer, and a whole
// import after an interruption. A member keeps nothing between two batches.
import { isDeepStrictEqual } from 'node:util';
import { CommandRefused } from '../../../common/errors.ts';
import type { OperatorCall } from '../../../node/base/operator.ts';
import type { Shortage } from '../../../node/memory/memory-guard.ts';
import { asDecodedData } from '../../base/data.ts';
import { invalidValue } from '../../base/refusals.ts';
import {
  EXAMPLES_MAX,
  IMPORT_ROWS_MAX,
  type Import,
  type ImportedBatch,
  type KeyParts,
} from '../../protocol/admin.ts';
import type { Undo } from '../../tables/indexes.ts';
import { operatorRows } from '../../tables/row-limits.ts';
import { decodeRow } from '../../tables/row-reader.ts';
import type { Keys, Store } from '../../tables/store.ts';
import type { TaskTable } from '../queues/task-table.ts';
import { partsOf } from './selection.ts';
import { importTask, isStoredTask } from './task-rows.ts';
import { declarationOf, findTable, type Tables } from './visible-tables.ts';

/** The name in the entry of a batch. No handler can have it. */
export const IMPORT = '#import';

export interface ImportTarget {
  readonly store: Store;
  readonly keys: Keys;
  /** Undefined unless the table is a queue. */
  readonly queue: TaskTable | undefined;
}

interface Limits {
  readonly entryBytesMax: number;
  readonly shortage: Shortage | null;
}

/** These bound what an entry needs beside its keys and rows: once, and for each row. */
const ENTRY_OVERHEAD_BYTES = 256;
const ROW_OVERHEAD_BYTES = 16;

/**
 * Imports rows from the beginning of a batch, until one cannot be taken. The caller is within `Database.atomically`.
 *
 * @throws CommandRefused or Error if that is the first.
 */
export function importRows(tables: Tables, { request, data }: OperatorCall, limits: Limits): ImportedBatch {
  const { database } = tables;
  const batch = new Batch(importTarget(tables, (request as Import).table), limits);
  const items = operatorRows(data ?? new Uint8Array(), database.shared);
  while (!items.isAtEnd && batch.taken < IMPORT_ROWS_MAX) {
    try {
      database.atomically(() => batch.take(items.read(), database.undo));
    } catch (error) {
      database.shared.writeFailure = null;
      if (batch.taken === 0 || database.shared.isTorn) throw withKeyHint(error);
      break;
    }
  }
  return batch.counts;
}

/** @throws InvalidOptions or Error unless this code declares such a table. */
export function importTarget(tables: Tables, table: string): ImportTarget {
  const { store } = findTable(tables, table);
  const declaration = declarationOf(tables, store);
  if (declaration.kind === 'cell') throw new Error(`${store.name} is a cell, which has no rows`);
  return { store, keys: declaration, queue: tables.holders.queues.get(store.name) };
}

/** @throws CommandRefused if the item is not a row. */
export function importedRow(item: unknown, { name }: Store): object {
  if (typeof item !== 'object' || item === null) throw invalidValue(name, 'takes only objects as rows');
  return asDecodedData(item, name);
}

class Batch {
  readonly counts = { added: 0, equal: 0, differing: 0, examples: [] as [number, KeyParts][] };
  readonly #target: ImportTarget;
  readonly #limits: Limits;
  #bytes = ENTRY_OVERHEAD_BYTES;

  constructor(target: ImportTarget, limits: Limits) {
    this.#target = target;
    this.#limits = limits;
  }

  get taken(): number {
    const { added, equal, differing } = this.counts;
    return added + equal + differing;
  }

  /** Nothing is counted if this throws, and the caller undoes the write. */
  take(item: unknown, undo: Undo | null): void {
    const { store, keys } = this.#target;
    const row = importedRow(item, store);
    const key = store.sortKeyOf(keys.key(row as never));
    const stored = store.content.rows.get(key);
    if (stored === undefined) this.#add(key, row, undo);
    else if (this.#isStored(row, decodeRow(stored) as object)) this.counts.equal += 1;
    else this.#countDiffering(key);
  }

  #isStored(row: object, stored: object): boolean {
    const { queue } = this.#target;
    return queue === undefined ? isDeepStrictEqual(stored, row) : isStoredTask(queue, row, stored);
  }

  /** Only a new row needs memory, so an import that is repeated in a shortage gets as far as it did before. */
  #add(key: string, row: object, undo: Undo | null): void {
    const { shortage } = this.#limits;
    if (shortage !== null) throw new CommandRefused(shortage.message, { reason: 'short-of-memory' });
    const { store, queue } = this.#target;
    if (queue === undefined) store.put(row, undo);
    else importTask(queue, row);
    this.#reserve(key.length + (store.content.rows.get(key)?.length ?? 0));
    this.counts.added += 1;
  }

  #countDiffering(key: string): void {
    const { examples } = this.counts;
    if (examples.length < EXAMPLES_MAX) {
      this.#reserve(2 * key.length);
      examples.push([this.taken, partsOf(key)]);
    }
    this.counts.differing += 1;
  }

  /** The first row is exempt, because the estimate must not refuse a row that fits. The draft checks the finished entry. */
  #reserve(bytes: number): void {
    this.#bytes += bytes + ROW_OVERHEAD_BYTES;
    if (this.#bytes > this.#limits.entryBytesMax && this.taken > 0) throw new RangeError('the entry is full');
  }
}

/** A file whose rows lie inside one object is read as a single row, which has no key. */
export function withKeyHint(error: unknown): unknown {
  if (!(error instanceof CommandRefused) || !/^\w+\.key$/.test(Object(error.details).field)) return error;
  const hint = 'Check that this is one row with the fields of its key, and not an object around the rows';
  return new CommandRefused(`${error.message}. ${hint}`, error.details);
}
