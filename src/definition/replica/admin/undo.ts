// An undo gives rows their former values. It writes a row only while that still has the value that the mistaken entry gave it, so it
// replaces no later write, even one that the archive does not have yet. A member keeps nothing between two batches.
import { CommandRefused } from '../../../common/errors.ts';
import type { OperatorCall } from '../../../node/base/operator.ts';
import type { Shortage } from '../../../node/memory/memory-guard.ts';
import { messageOf } from '../../../platform/thrown-value.ts';
import { asDecodedData } from '../../base/data.ts';
import { digestOfRow, UNDO_ROWS_MAX, type Undo, type UndoneRow } from '../../protocol/undo.ts';
import type { Database } from '../../tables/database.ts';
import { operatorRows } from '../../tables/row-limits.ts';
import type { Encoded } from '../../tables/row-writer.ts';
import type { Store } from '../../tables/store.ts';
import { declarationOf, findTable, scratchCopyOf, type Tables } from './visible-tables.ts';

interface FormerRow {
  readonly key: string;
  /** Undefined if the key had no row. */
  readonly row: unknown;
  /** `undone` until the write has been tried. */
  outcome: UndoneRow;
}

/** These bound what an entry needs beside its keys and rows: once, and for each row with its outcome. */
const ENTRY_OVERHEAD_BYTES = 256;
const REFUSAL_LENGTH_MAX = 160;
const ROW_OVERHEAD_BYTES = 32 + REFUSAL_LENGTH_MAX;

export const isUndo = (request: object): request is Undo => Object(request).action === 'undo';

/** Says what `undoRows` would do, and writes nothing. */
export function checkUndo(applied: Tables, call: OperatorCall): UndoneRow[] {
  const { store, rows } = batchOf(applied, call, Number.POSITIVE_INFINITY);
  const scratch = scratchCopyOf(applied);
  const copy = scratch.database.storeOrUndeclared(store.name);
  for (const former of rows) {
    if (former.outcome !== 'undone' || former.row === undefined) continue;
    attempt(scratch.database, former, () => {
      const holders = store.holdersOf(former.row, former.key);
      for (const holder of holders) copy.write(holder, undefined, scratch.database.undo);
      put(scratch, copy, former);
      if (holders.length > 0) former.outcome = { holders };
    });
  }
  return rows.map(({ outcome }) => outcome);
}

/** Undoes rows from the beginning of a batch. The caller is within `Database.atomically`. */
export function undoRows(
  tables: Tables,
  call: OperatorCall,
  { entryBytesMax, shortage }: { readonly entryBytesMax: number; readonly shortage: Shortage | null },
): UndoneRow[] {
  const { database } = tables;
  const { store, rows } = batchOf(tables, call, entryBytesMax);
  const due = rows.filter(({ outcome }) => outcome === 'undone');
  if (shortage !== null && due.some(({ row }) => row !== undefined))
    throw new CommandRefused(shortage.message, { reason: 'short-of-memory' });
  const write = (some: readonly FormerRow[]): void => {
    for (const { key } of some) store.write(key, undefined, database.undo);
    for (const former of some) if (former.row !== undefined) put(tables, store, former);
  };
  // Rows that have exchanged their keys in a unique index can only return together.
  if (failureOf(database, () => write(due)) !== null)
    for (const former of due) attempt(database, former, () => write([former]));
  return rows.map(({ outcome }) => outcome);
}

function batchOf(
  tables: Tables,
  { request, data = new Uint8Array() }: OperatorCall,
  entryBytesMax: number,
): { readonly store: Store; readonly rows: readonly FormerRow[] } {
  const { store } = findTable(tables, (request as Undo).table);
  const items = operatorRows(data, tables.database.shared);
  // A worker may have run a task meanwhile, and its claims and groups depend on other rows.
  const isQueue = tables.holders.queues.has(store.name);
  const rows: FormerRow[] = [];
  for (let bytes = ENTRY_OVERHEAD_BYTES; !items.isAtEnd && rows.length < UNDO_ROWS_MAX;) {
    const [key, expected, hadRow] = [String(items.read()), items.read(), items.read()];
    if (key === '') throw new TypeError('a row has no key');
    const row = hadRow === true ? asDecodedData(items.read(), store.name) : undefined;
    const former = row === undefined ? undefined : store.encode(row);
    bytes += ROW_OVERHEAD_BYTES + 2 * key.length + (former?.length ?? 0);
    if (bytes > entryBytesMax && rows.length > 0) break;
    rows.push({
      key,
      row,
      outcome: isQueue ? 'task' : compare(store.content.rows.get(key), former, expected),
    });
  }
  return { store, rows };
}

function compare(stored: Encoded | undefined, former: Encoded | undefined, expected: unknown): UndoneRow {
  if (stored === former) return 'equal';
  return digestOfRow(stored) === expected ? 'undone' : 'differs';
}

/** Writes as a handler does, so that the same limits and indexes apply. */
function put(tables: Tables, store: Store, { key, row }: FormerRow): void {
  declarationOf(tables, store);
  if (store.keyOf(row) !== key) throw new Error("the leader's code gives the former row another key");
  store.put(row, tables.database.undo);
}

function attempt(database: Database, former: FormerRow, work: () => void): void {
  const failure = failureOf(database, work);
  if (failure !== null) former.outcome = { refusal: failure.slice(0, REFUSAL_LENGTH_MAX).toWellFormed() };
}

/** Returns null if the work has succeeded. Otherwise it has written nothing. */
function failureOf(database: Database, work: () => void): string | null {
  try {
    database.atomically(work);
    return null;
  } catch (error) {
    if (database.shared.isTorn) throw error;
    database.shared.writeFailure = null;
    return messageOf(error);
  }
}
