import { CELL_KEY, looksLikeCell } from '../../../definition/replica/admin/selection.ts';
import { decodeRow } from '../../../definition/tables/row-reader.ts';
import { type Encoded, encodeRow } from '../../../definition/tables/row-writer.ts';
import type { VerifiedBackup } from '../../../storage/offline/backup-file.ts';
import { forEachBackedUpRow, type RowWrite } from './row-replay.ts';

/** A side is undefined if the key has no row there. */
export interface RowChange {
  readonly table: string;
  readonly key: string;
  readonly before: Encoded | undefined;
  readonly after: Encoded | undefined;
}

export function isOfCell({ key, before, after }: RowChange): boolean {
  return key === CELL_KEY && looksLikeCell(key, decodeRow(before ?? after ?? ''));
}

/** Keeps the rows of some keys up to date, and no others. */
export class FollowedRows {
  readonly #isFollowed: (table: string, key: string) => boolean;
  readonly #tables = new Map<string, Map<string, Encoded>>();

  constructor(isFollowed: (table: string, key: string) => boolean) {
    this.#isFollowed = isFollowed;
  }

  async load(backup: VerifiedBackup): Promise<void> {
    this.#tables.clear();
    await forEachBackedUpRow(backup, ({ name }, key, row): undefined => {
      if (this.#isFollowed(name, key)) this.#rowsOf(name).set(key, encodeRow(row) as Encoded);
    });
  }

  /** Applies the writes of one entry, and returns the rows that differ afterwards. */
  apply(writes: readonly RowWrite[]): RowChange[] {
    const changes = new Map<string, RowChange>();
    const write = (table: string, key: string, after: Encoded | undefined): void => {
      const [rows, id] = [this.#rowsOf(table), `${table} ${key}`];
      const { before } = changes.get(id) ?? { before: rows.get(key) };
      changes.set(id, { table, key, before, after });
      if (after === undefined) rows.delete(key);
      else rows.set(key, after);
    };
    for (const { table, key, row } of writes) {
      if (key === '') for (const cleared of this.#rowsOf(table).keys()) write(table, cleared, undefined);
      else if (this.#isFollowed(table, key)) write(table, key, row || undefined);
    }
    return [...changes.values()].filter(({ before, after }) => before !== after);
  }

  #rowsOf(table: string): Map<string, Encoded> {
    return this.#tables.getOrInsertComputed(table, () => new Map());
  }
}
