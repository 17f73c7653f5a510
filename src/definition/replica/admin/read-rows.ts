import { CommandRefused, InvalidOptions } from '../../../common/errors.ts';
import { FRAME_BYTES } from '../../../common/items/items.ts';
import type { OperatorCall } from '../../../node/base/operator.ts';
import type { Cell } from '../../declaration/tables.ts';
import type { IndexSelection, ReadRequest, Selection, TableSummary } from '../../protocol/admin.ts';
import { hasUnindexedRow } from '../../tables/indexes.ts';
import { type Encoded, encodeRow, itemOf } from '../../tables/row-writer.ts';
import type { Store } from '../../tables/store.ts';
import type { Tree } from '../../tables/tree.ts';
import { previewOf } from './corrections.ts';
import { surveyDeadTasks } from './dead-tasks.ts';
import { checkImport } from './import-check.ts';
import { CELL_KEY, indexRangeOf, rangeOf, rowKeyIn } from './selection.ts';
import { checkUndo } from './undo.ts';
import { findTable, type Tables, visibleTables } from './visible-tables.ts';

/** A sample has fewer rows if they would exceed about this size. */
const SAMPLE = { rowsMax: 1000, bytes: 4 * 2 ** 20 };

/** Answers a `ReadRequest`. Later writes do not affect the answer, however slowly it is read. */
export function readRows(tables: Tables, call: OperatorCall): Iterable<unknown> {
  const request = call.request as ReadRequest;
  if (request.action === 'list') return [visibleTables(tables)];
  if (request.action === 'get-by-index') return selectByIndex(tables, request);
  if (request.action === 'sample') return sample(tables, request.table);
  if (request.action === 'check-import') return [checkImport(tables, call)];
  if (request.action === 'check-undo') return [checkUndo(tables, call)];
  if (request.action === 'survey-tasks') return surveyDeadTasks(tables, request);
  return request.action === 'get' ? select(tables, request) : [previewOf(tables, call)];
}

function select(tables: Tables, selection: Selection): Iterable<unknown> {
  const { summary, store } = findTable(tables, selection.table);
  const { from, to } = rangeOf(selection, summary.kind);
  if (summary.kind === 'table') return chunksOf(summary, store.content.rows.clone().entries(from, to));
  // A cell that was never set has no row, and shows its initial value.
  const cell: Cell<unknown> = Reflect.get(tables.database.tables, store.name);
  return [summary, Buffer.from(pairOf(CELL_KEY, encodeRow(cell.get()) as Encoded), 'latin1')];
}

/** The summary counts only the selected rows, because an index can leave rows out. */
function selectByIndex(tables: Tables, selection: IndexSelection): Iterable<unknown> {
  const { summary, store } = findTable(tables, selection.table);
  const entries = readableIndex(store, selection.index).clone();
  const { from, to } = indexRangeOf(selection);
  return chunksOf({ ...summary, rows: entries.count(from, to) }, entries.entries(from, to), rowKeyIn);
}

/** @throws InvalidOptions if the table has no such index, or CommandRefused if the index lacks a row. */
export function readableIndex(store: Store, index: string): Tree {
  const table = store.name;
  const names = store.indexesWhere(() => true);
  if (!names.includes(index)) {
    const known = names.length === 0 ? '' : `; its indexes are ${names.join(', ')}`;
    throw new InvalidOptions([`${table} has no index ${String(index)}${known}`]);
  }
  if (store.indexesWhere(hasUnindexedRow).includes(index))
    throw new CommandRefused(
      `the index ${table}.${index} cannot be read, because it fails for a stored row. \`kontiki status\` says what to do`,
      { reason: 'invalid-value' },
    );
  return store.treeOf(index);
}

/** The rows are evenly spaced, because old and new rows often have different shapes. */
function sample(tables: Tables, table: string): Iterable<unknown> {
  const { summary, store } = findTable(tables, table);
  const { rows, bytes } = summary;
  const length = Math.min(rows, SAMPLE.rowsMax, Math.ceil((rows * SAMPLE.bytes) / Math.max(1, bytes)));
  const step = (rows - 1) / Math.max(1, length - 1);
  const entries = Array.from({ length }, (_, at) => store.content.rows.entryAt(Math.round(at * step)));
  return chunksOf({ ...summary, rows: length }, entries);
}

function* chunksOf(
  summary: TableSummary,
  entries: Iterable<readonly [key: string, row: Encoded]>,
  rowKeyOf = (key: string): string => key,
): Generator<unknown> {
  yield summary;
  let chunk = '';
  for (const [key, row] of entries) {
    chunk += pairOf(rowKeyOf(key), row);
    if (chunk.length < FRAME_BYTES) continue;
    yield Buffer.from(chunk, 'latin1');
    chunk = '';
  }
  if (chunk !== '') yield Buffer.from(chunk, 'latin1');
}

function pairOf(key: string, row: Encoded): string {
  return itemOf(encodeRow(key) as Encoded) + itemOf(row);
}
