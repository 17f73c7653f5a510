// Tries the rows of an import on the functions of a table's key and indexes, which only a member has. It writes nothing.
import type { OperatorCall } from '../../../node/base/operator.ts';
import { messageOf } from '../../../platform/thrown-value.ts';
import { type CheckedBatch, IMPORT_ROWS_MAX, type Import } from '../../protocol/admin.ts';
import { hasInvalidType, INVALID_KEY_TYPE } from '../../tables/indexes.ts';
import { operatorRows } from '../../tables/row-limits.ts';
import { sortKey } from '../../tables/sort-key.ts';
import type { Keys } from '../../tables/store.ts';
import { refusalOfCorrection } from './corrections.ts';
import { type ImportTarget, importedRow, importTarget, withKeyHint } from './imports.ts';
import { importTask } from './task-rows.ts';
import { scratchCopyOf, type Tables } from './visible-tables.ts';

type KeyOf = (row: object) => unknown;

/** @throws CommandRefused if nothing can be imported into the table. */
export function checkImport(tables: Tables, { request, data }: OperatorCall): CheckedBatch {
  try {
    const items = operatorRows(data ?? new Uint8Array(), tables.database.shared);
    return checkRows(importTarget(scratchCopyOf(tables), (request as Import).table), items);
  } catch (error) {
    throw refusalOfCorrection(error, 'import');
  }
}

function checkRows(
  { store, keys, queue }: ImportTarget,
  items: ReturnType<typeof operatorRows>,
): CheckedBatch {
  const indexes = (queue === undefined ? Object.keys(keys.indexes) : []).map((name) => ({
    name,
    leftOut: 0,
    invalid: [] as number[],
  }));
  let refused = 0;
  let firstRefusal: CheckedBatch['firstRefusal'] = null;
  for (let position = 0; !items.isAtEnd && position < IMPORT_ROWS_MAX; position += 1) {
    const item = items.read();
    try {
      const row = importedRow(item, store);
      store.keyOf(row);
      queue?.parts.database.atomically(() => importTask(queue, row));
      for (const { index, key } of indexes.map((index) => ({ index, key: keyIn(keys, index.name, row) }))) {
        if (sortKey(key) !== null) continue;
        index.leftOut += 1;
        if (isInvalid(key, row, (view) => keyIn(keys, index.name, view))) index.invalid.push(position);
      }
    } catch (error) {
      refused += 1;
      firstRefusal ??= { position, message: messageOf(withKeyHint(error)).toWellFormed() };
    }
  }
  return { indexes, refused, firstRefusal };
}

/** @throws Error if the leader would refuse the row because of this index. */
function keyIn({ indexes }: Keys, index: string, row: object): unknown {
  let key: unknown;
  try {
    key = indexes[index]?.(row as never);
  } catch (cause) {
    throw new Error(`the index ${index} threw: ${messageOf(cause)}`, { cause });
  }
  if (sortKey(key) === null && hasInvalidType(key)) throw new Error(`the index ${index} ${INVALID_KEY_TYPE}`);
  return key;
}

/**
 * Returns whether an index leaves a row out by mistake. Null, undefined and `false` are how an index means to leave one out.
 * `Number(row.paidAt)` gives NaN both for a date as text and for an absent date, and only the first is a mistake.
 */
function isInvalid(key: unknown, row: object, keyOf: KeyOf): boolean {
  return [key].flat().some(Number.isNaN) && (readsOnlyValues(row, keyOf) || needsDates(row, keyOf));
}

/** Returns whether the index reads no field that is null, absent or `false`. */
function readsOnlyValues(row: object, keyOf: KeyOf): boolean {
  let isEmpty = false;
  const key = probe(row, keyOf, (value) => {
    isEmpty ||= (value ?? false) === false;
    return value;
  });
  return key !== undefined && !isEmpty;
}

/**
 * Returns whether the key is valid once the dates as text are dates. An empty field is then not the cause, as in
 * `Number(row.editedAt ?? row.createdAt)`.
 */
function needsDates(row: object, keyOf: KeyOf): boolean {
  const asDate = (value: unknown): unknown =>
    typeof value === 'string' && /^\d{4}-\d\d-\d\d/.test(value) ? new Date(value) : value;
  return sortKey(probe(row, keyOf, asDate)) !== null;
}

/** Runs an index with each field that it reads passed through `read`. Returns undefined if that makes the index throw. */
function probe(row: object, keyOf: KeyOf, read: (value: unknown) => unknown): unknown {
  const observer: ProxyHandler<object> = {
    get(target, name) {
      const value: unknown = Reflect.get(target, name);
      const isNested = Array.isArray(value) || Object.prototype.toString.call(value) === '[object Object]';
      if (isNested) return new Proxy(value as object, observer);
      return typeof name === 'string' ? read(value) : value;
    },
  };
  try {
    return keyOf(new Proxy(row, observer));
  } catch {
    return undefined;
  }
}
