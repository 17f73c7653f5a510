// Reads the rows in a snapshot (tables/snapshot.ts) one by one, without the application's code.
import { InvalidOptions } from '../../../common/errors.ts';
import { forEachItem } from '../../../common/items/items.ts';
import type { TableSummary } from '../../protocol/admin.ts';
import { checkFormat, KEYED_FORMAT } from '../../tables/snapshot.ts';
import { looksLikeCell } from './selection.ts';

export type StoredTable = Omit<TableSummary, 'bytes'>;
/** If it returns a promise, the next row waits for that. The row of a cell is the list of its value. */
export type OnRow = (table: StoredTable, sortKey: string, row: unknown) => Promise<void> | undefined;

/** Passes on the rows of all tables but the internal ones. @throws InvalidOptions if the snapshot has no keys. */
export function forEachRow(chunks: AsyncIterable<Uint8Array>, onRow: OnRow): Promise<void> {
  return forEachStoredRow(chunks, (table, key, row) =>
    isInternal(table) ? undefined : onRow(withKind(table, key, row), key, row),
  );
}

/** Passes on the rows of the internal tables. Their names sort first, so this reads no further. */
export async function forEachInternalRow(chunks: AsyncIterable<Uint8Array>, onRow: OnRow): Promise<void> {
  const end = new Error('the internal tables have ended');
  try {
    await forEachStoredRow(chunks, (table, key, row) =>
      isInternal(table) ? onRow(table, key, row) : Promise.reject(end),
    );
  } catch (error) {
    if (error !== end) throw error;
  }
}

const isInternal = ({ name }: StoredTable): boolean => name.startsWith('#');

async function forEachStoredRow(chunks: AsyncIterable<Uint8Array>, onRow: OnRow): Promise<void> {
  let table: StoredTable = { name: '', kind: 'table', rows: 0 };
  let itemsLeft = 0;
  let key = '';
  await forEachItem(chunks, (item, at) => {
    if (at === 0) return checkKeyed(item);
    if (itemsLeft === 0) {
      const [name, rows] = item as [string, number];
      table = { name, kind: 'table', rows };
      itemsLeft = 2 * rows;
      return;
    }
    itemsLeft -= 1;
    if (itemsLeft % 2 === 1) key = item as string;
    else return onRow(table, key, item);
  });
  if (itemsLeft > 0) throw new Error(`the snapshot ends before the table ${table.name} is complete`);
}

function checkKeyed(item: unknown): undefined {
  if (checkFormat(item) === KEYED_FORMAT) return;
  throw new InvalidOptions([
    "this needs `replicate: 'writes'`, which was not active when the backup was taken (docs/reference/definitions.md)",
  ]);
}

function withKind(table: StoredTable, key: string, row: unknown): StoredTable {
  return table.rows === 1 && looksLikeCell(key, row) ? { ...table, kind: 'cell' } : table;
}
