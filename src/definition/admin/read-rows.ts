import { CommandRefused, InvalidOptions } from '../../common/errors.ts';
import { FRAME_BYTES } from '../../common/items/items.ts';
import type { OperatorCall } from '../../node/base/evaluation.ts';
import type { Cell } from '../tables/declarations.ts';
import { hasUnindexedRow } from '../tables/indexes.ts';
import { type Encoded, encodeRow, itemOf } from '../tables/row-writer.ts';
import type { Tree } from '../tables/tree.ts';
import { previewOf } from './corrections.ts';
import type { IndexSelection, ReadRequest, Selection, TableSummary } from './protocol.ts';
import { CELL_KEY, indexRangeOf, rangeOf, rowKeyIn } from './selection.ts';
import { findTable, type Tables, visibleTables } from './visible-tables.ts';

/** Answers a `ReadRequest`. Later writes do not affect the answer, however slowly it is read. */
export function readRows(tables: Tables, call: OperatorCall): Iterable<unknown> {
  const request = call.request as ReadRequest;
  if (request.action === 'list') return [visibleTables(tables)];
  if (request.action === 'get-by-index') return selectByIndex(tables, request);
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

/** The summary counts only the selected rows, because an index can leave rows out. */
function selectByIndex(tables: Tables, selection: IndexSelection): Iterable<unknown> {
  const { table, index } = selection;
  const { summary, store } = findTable(tables, table);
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
  const entries = store.treeOf(index).clone();
  const range = indexRangeOf(selection);
  return chunksOf({ ...summary, rows: entries.count(range.from, range.to) }, entries, range, rowKeyIn);
}

function* chunksOf(
  summary: TableSummary,
  tree: Tree,
  { from, to }: ReturnType<typeof rangeOf>,
  rowKeyOf = (key: string): string => key,
): Generator<unknown> {
  yield summary;
  let chunk = '';
  for (const [key, row] of tree.entries(from, to)) {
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
