import { FRAME_BYTES } from '../../common/items/items.ts';
import type { OperatorCall } from '../../node/base/evaluation.ts';
import type { Cell } from '../tables/declarations.ts';
import { type Encoded, encodeRow, itemOf } from '../tables/row-writer.ts';
import type { Tree } from '../tables/tree.ts';
import { previewOf } from './corrections.ts';
import type { ReadRequest, Selection, TableSummary } from './protocol.ts';
import { CELL_KEY, rangeOf } from './selection.ts';
import { findTable, type Tables, visibleTables } from './visible-tables.ts';

/** Answers a `ReadRequest`. Later writes do not affect the answer, however slowly it is read. */
export function readRows(tables: Tables, call: OperatorCall): Iterable<unknown> {
  const request = call.request as ReadRequest;
  if (request.action === 'list') return [visibleTables(tables)];
  return request.action === 'get' ? select(tables, request) : [previewOf(tables, call)];
}

function select(tables: Tables, selection: Selection): Iterable<unknown> {
  const { summary, store } = findTable(tables, selection.table);
  const range = rangeOf(selection, summary.kind);
  if (summary.kind === 'table') return chunksOf(summary, store.content.rows.clone(), range);
  // A cell that was never set has no row, and shows its initial value.
  const cell: Cell<unknown> = Reflect.get(tables.database.tables, store.name);
  return [summary, Buffer.from(pairOf(CELL_KEY, encodeRow(cell.get()) as Encoded), 'latin1')];
}

function* chunksOf(
  summary: TableSummary,
  rows: Tree,
  { from, to }: ReturnType<typeof rangeOf>,
): Generator<unknown> {
  yield summary;
  const keys = rows.keys(from);
  let chunk = '';
  for (const row of rows.values(from, to)) {
    chunk += pairOf(keys.next().value, row);
    if (chunk.length < FRAME_BYTES) continue;
    yield Buffer.from(chunk, 'latin1');
    chunk = '';
  }
  if (chunk !== '') yield Buffer.from(chunk, 'latin1');
}

function pairOf(key: string, row: Encoded): string {
  return itemOf(encodeRow(key) as Encoded) + itemOf(row);
}
