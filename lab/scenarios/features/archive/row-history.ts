import type { Database } from '../../../../src/definition/tables/database.ts';
import type { Encoded } from '../../../../src/definition/tables/row-writer.ts';
import { sortKey } from '../../../../src/definition/tables/sort-key.ts';
import type { Index } from '../../../../src/raft/log/entry.ts';
import type { RowChange } from '../../../../src/service/archive/rows/followed-rows.ts';
import { IDS } from './shop.ts';

export interface Place {
  readonly table: string;
  readonly key: string;
}

/** Every row that the shop can have, in the order of the tables and keys. */
export const PLACES: readonly Place[] = ['items', 'lastCall', 'notes'].flatMap((table) =>
  Array.from({ length: table === 'lastCall' ? 1 : IDS }, (_, id) => ({ table, key: sortKey(id) as string })),
);

export const isAt = (a: Place, b: Place): boolean => a.table === b.table && a.key === b.key;

export interface Author {
  readonly handler: string;
  readonly caller: string | null;
  readonly user: string | null;
}

/** The rows of one cluster after each entry, as the first replica to apply it had them. */
export class RowHistory {
  /** The author of each entry that has changed a row. */
  readonly authors = new Map<Index, Author>();
  lastIndex: Index = 0;
  readonly #rows = new Map<Index, readonly (Encoded | undefined)[]>();

  add(index: Index, database: Database): void {
    this.lastIndex = index;
    this.#rows.set(
      index,
      PLACES.map(({ table, key }) => database.store(table)?.content.rows.get(key)),
    );
  }

  /** A restored cluster has applied no entry up to its snapshot. */
  has(index: Index): boolean {
    return this.#rows.has(index);
  }

  rowAt(index: Index, place: Place): Encoded | undefined {
    return this.#rows.get(index)?.[PLACES.findIndex((one) => isAt(one, place))];
  }

  rowsAt(index: Index): (Place & { readonly row: Encoded })[] {
    return PLACES.flatMap((place, at) => {
      const row = this.#rows.get(index)?.[at];
      return row === undefined ? [] : { ...place, row };
    });
  }

  changesOf(index: Index): RowChange[] {
    const [before, after] = [this.#rows.get(index - 1), this.#rows.get(index)];
    if (before === undefined || after === undefined) return [];
    return PLACES.flatMap((place, at) =>
      before[at] === after[at] ? [] : { ...place, before: before[at], after: after[at] },
    );
  }
}
