// An operator corrects a row in two steps. The preview tries the write on a copy of the applied state, and returns a fingerprint
// of the row before and after it. The leader's draft then repeats the write, and keeps it only if the fingerprint is the same.
// So a correction replaces nothing but what the operator has seen, and a member keeps nothing between the steps.
import { CommandRefused, InvalidOptions } from '../../../common/errors.ts';
import type { OperatorCall } from '../../../node/base/operator.ts';
import { bufferOf } from '../../../platform/bytes/buffer-of.ts';
import { sha256 } from '../../../platform/bytes/digest.ts';
import { messageOf } from '../../../platform/thrown-value.ts';
import { copyData } from '../../base/data.ts';
import type { Cell, Declaration, Table } from '../../declaration/tables.ts';
import type { Correction, Preview } from '../../protocol/admin.ts';
import { operatorRows } from '../../tables/row-limits.ts';
import { decodeRow } from '../../tables/row-reader.ts';
import { type Encoded, encodeRow, itemOf } from '../../tables/row-writer.ts';
import type { Store } from '../../tables/store.ts';
import { CELL_KEY, partsOf, rangeOf, unknownRequest } from './selection.ts';
import { checkFields } from './task-rows.ts';
import { declarationOf, findTable, scratchCopyOf, type Tables } from './visible-tables.ts';

/** The name in the entry of a correction. No handler can have it. */
export const CORRECTION = '#correction';

export function previewOf(applied: Tables, call: OperatorCall): Preview {
  const tables = scratchCopyOf(applied);
  try {
    return tables.database.atomically(() => write(tables, call));
  } catch (error) {
    throw error instanceof InvalidOptions ? error : refusalOfCorrection(error);
  }
}

/**
 * Makes a confirmed correction. The caller is within `Database.atomically`. A row that is already as it should be needs no
 * fingerprint, so a retry after a lost answer succeeds.
 */
export function correctRow(tables: Tables, call: OperatorCall): void {
  const { isChange, fingerprint } = write(tables, call);
  if (isChange && fingerprint !== (call.request as Correction).fingerprint)
    throw new CommandRefused('the row has changed since it was shown. Run the command again to see it', {
      reason: 'row-changed',
    });
}

/** An error in the function of a key or an index only means that the operator's row does not suit the table. */
export function refusalOfCorrection(error: unknown, what = 'correction'): CommandRefused {
  if (error instanceof InvalidOptions)
    return new CommandRefused(error.problems.join('; ').toWellFormed(), { reason: 'invalid-value' });
  const isRefusal = error instanceof CommandRefused;
  const message = isRefusal ? error.message : `the table cannot take this ${what}: ${messageOf(error)}`;
  const { reason = 'invalid-value' } = Object(isRefusal && error.details);
  return new CommandRefused(message.toWellFormed(), { reason: String(reason) });
}

function write(tables: Tables, { request, data }: OperatorCall): Preview {
  const correction = request as Correction;
  const { summary, store } = findTable(tables, correction.table);
  const { kind } = summary;
  const earlier = store.content.rows.clone();
  const named = correction.key === undefined ? null : rangeOf(correction, kind).from;
  let key: string;
  try {
    if (correction.action === 'put' && data !== undefined) key = put(tables, store, data);
    else if (correction.action === 'delete') key = remove(tables, store, kind === 'cell' ? CELL_KEY : named);
    else throw unknownRequest();
  } finally {
    tables.database.throwIfWriteFailed();
  }
  // The audit log shows the key of the request.
  if (named !== null && named !== key) throw new Error('the row has another key than the request');
  const before = earlier.get(key);
  const after = store.content.rows.get(key);
  // A queue may add the date of the write to its row.
  const written = tables.holders.queues.has(store.name) && data ? bufferOf(data).toString('latin1') : after;
  return {
    kind,
    key: partsOf(key),
    before: shownItem(before, tables.plan.tables.get(store.name)),
    isChange: before !== after,
    fingerprint: fingerprintOf([store.name, key, before ?? '', written ?? '']),
  };
}

/** Writes as a handler does, so that the same limits and indexes apply. Returns the sort key. */
function put(tables: Tables, store: Store, data: Uint8Array): string {
  const declaration = declarationOf(tables, store);
  const value = copyData(operatorRows(data, tables.database.shared).read(), store.name);
  const handle: Cell<unknown> & Table<unknown, unknown, never> = Reflect.get(
    tables.database.tables,
    store.name,
  );
  if (declaration.kind === 'cell') {
    handle.set(value);
    return CELL_KEY;
  }
  const queue = tables.holders.queues.get(store.name);
  if (queue !== undefined)
    checkFields(queue, Object(value), store.get(Object(value).id) as object | undefined);
  handle.put(value);
  return store.sortKeyOf(declaration.key(value as never));
}

function remove({ database }: Tables, store: Store, key: string | null): string {
  if (key === null) throw new InvalidOptions([`expected the key of the row to delete from ${store.name}`]);
  store.write(key, undefined, database.undo);
  return key;
}

/** A cell without a row shows its initial value, because a `put` replaces that. */
function shownItem(row: Encoded | undefined, declaration: Declaration | undefined): Uint8Array | null {
  let shown = row ?? null;
  if (declaration?.kind === 'cell')
    shown = encodeRow(row === undefined ? declaration.initial : (decodeRow(row) as unknown[])[0]);
  return shown === null ? null : Buffer.from(itemOf(shown), 'latin1');
}

function fingerprintOf(texts: readonly string[]): string {
  const digest = sha256();
  for (const text of texts) digest.update(Buffer.from(`${text.length} ${text}`, 'latin1'));
  return digest.finish();
}
