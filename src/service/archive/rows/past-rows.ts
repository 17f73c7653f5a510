import { looksLikeCell } from '../../../definition/replica/admin/selection.ts';
import { decodeRow } from '../../../definition/tables/row-reader.ts';
import type { Encoded } from '../../../definition/tables/row-writer.ts';
import type { VerifiedBackup } from '../../../storage/offline/backup-file.ts';
import { forEachBackedUpRow, isInternal, RowReplay } from './row-replay.ts';

/** `rows` is undefined if later entries have changed the table. */
export interface PastTable {
  readonly name: string;
  readonly kind: 'table' | 'cell';
  readonly rows?: number | undefined;
}

/** If it returns a promise, the next row waits for that. The row of a cell is the list of its value. */
export type OnPastRow = (table: PastTable, sortKey: string, row: unknown) => Promise<void> | undefined;

/** The writes to one table since the backup. An empty row stands for a deletion. */
interface Overlay {
  isCleared: boolean;
  readonly rows: Map<string, Encoded>;
}

/**
 * Passes on the rows of a backup or a moment, in the order of the tables and keys. It keeps only the rows that later entries have written.
 *
 * @param isWanted - Of the rows that it does not want, some are passed on anyway, and may be out of date.
 * @returns The tables that later entries have written.
 */
export async function forEachPastRow(
  backup: VerifiedBackup,
  isWanted: (table: string, key: string) => boolean,
  onRow: OnPastRow,
): Promise<string[]> {
  const overlays = await overlaysOf(backup, isWanted);
  const written = writtenRows(overlays);
  let next = written.next().value;
  const precedes = (name: string, key: string): boolean =>
    next !== undefined && (next.name < name || (next.name === name && next.key < key));
  const passWrittenBefore = async (name: string, key: string): Promise<void> => {
    for (; next !== undefined && precedes(name, key); next = written.next().value) {
      const row = decodeRow(next.row);
      const kind =
        looksLikeCell(next.key, row) && overlays.get(next.name)?.rows.size === 1 ? 'cell' : 'table';
      await onRow({ name: next.name, kind }, next.key, row);
    }
  };
  await forEachBackedUpRow(backup, (table, key, row) => {
    const overlay = overlays.get(table.name);
    if (overlay?.isCleared || overlay?.rows.has(key)) return;
    const pass = (): ReturnType<OnPastRow> =>
      onRow(overlay ? { ...table, rows: undefined } : table, key, row);
    return precedes(table.name, key) ? passWrittenBefore(table.name, key).then(pass) : pass();
  });
  await passWrittenBefore('\uffff', '');
  return [...overlays.keys()];
}

async function overlaysOf(
  backup: VerifiedBackup,
  isWanted: (table: string, key: string) => boolean,
): Promise<Map<string, Overlay>> {
  const overlays = new Map<string, Overlay>();
  if (backup.later === undefined) return overlays;
  const replay = await RowReplay.after(backup);
  for await (const batch of backup.later.batches())
    for (const { table, key, row } of batch.flatMap((entry) => replay.apply(entry)?.writes ?? [])) {
      if (isInternal(table)) continue;
      if (key === '' || !overlays.has(table)) overlays.set(table, { isCleared: key === '', rows: new Map() });
      if (key !== '' && isWanted(table, key)) overlays.get(table)?.rows.set(key, row);
    }
  return overlays;
}

function* writtenRows(
  overlays: ReadonlyMap<string, Overlay>,
): Generator<{ readonly name: string; readonly key: string; readonly row: Encoded }, undefined> {
  for (const name of [...overlays.keys()].sort()) {
    const { rows } = overlays.get(name) as Overlay;
    for (const key of [...rows.keys()].sort()) {
      const row = rows.get(key);
      if (row) yield { name, key, row };
    }
  }
}
