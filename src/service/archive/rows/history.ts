import { parseEntryName } from '../../../definition/protocol/writes-entry.ts';
import { CELL_KEY } from '../../../definition/replica/admin/selection.ts';
import type { Index } from '../../../raft/log/entry.ts';
import { type DatedEffect, type DefinitionPast, effectsIn, type MissingEntries } from './effects.ts';
import { FollowedRows, isOfCell, type RowChange } from './followed-rows.ts';
import { isInternal, type RowWrite } from './row-replay.ts';

export interface HistoryRequest {
  readonly table?: string | undefined;
  /** A sort key in that table. */
  readonly key?: string | undefined;
  /** These dates are inclusive. */
  readonly since?: number | undefined;
  readonly until?: number | undefined;
}

export interface TableCounts {
  readonly table: string;
  /** Whether the entry has first deleted all rows. */
  readonly cleared: boolean;
  readonly written: number;
  readonly deleted: number;
}

export interface HistoryEntry {
  readonly index: Index;
  readonly date: number;
  readonly handler: string;
  readonly caller: string | null;
  readonly user: string | null;
  readonly tables: readonly TableCounts[];
  /** Present if the request has a key, or names a cell. */
  readonly change?: RowChange;
}

/** Yields the entries that have changed the requested rows, in batches, and the gaps between them. It keeps one row at most. */
export async function* historyOf(
  past: DefinitionPast,
  request: HistoryRequest,
): AsyncGenerator<readonly HistoryEntry[] | MissingEntries> {
  const { table, key, since = Number.NEGATIVE_INFINITY, until = Number.POSITIVE_INFINITY } = request;
  // A cell has no key, and only its row shows that a table is one.
  const followed =
    table === undefined
      ? null
      : new FollowedRows((name, other) => name === table && other === (key ?? CELL_KEY));
  const entryOf = ({ index, date, name, writes }: DatedEffect): HistoryEntry | [] => {
    const own = writes.filter((write) => !isInternal(write.table) && write.table === (table ?? write.table));
    if (own.length === 0) return [];
    const change = followed?.apply(own).find((one) => key !== undefined || isOfCell(one));
    if ((key !== undefined && change === undefined) || date < since || date > until) return [];
    return { index, date, ...parseEntryName(name), tables: countsOf(own), ...(change && { change }) };
  };
  const series = withinDates(past, since, until);
  for await (const found of effectsIn({ ...past, series }, async (backup) => followed?.load(backup))) {
    if (!('why' in found)) yield found.flatMap(entryOf);
    else if ((found.to ?? until) >= since && (found.from ?? since) <= until) yield found;
  }
}

/** Leaves out the series at both ends that have no entry within the dates. One more stays at the end, because it reveals a gap. */
function withinDates({ series }: DefinitionPast, since: number, until: number): DefinitionPast['series'] {
  const dates = series.map(({ files }) => files.map(({ head }) => head.date));
  const first = dates.findIndex((own) => own.some((date) => date >= since));
  const last = dates.findLastIndex((own) => own.some((date) => date <= until));
  // A crash can leave a series without a moment, so the one with the previous moment need not be the neighbour.
  const previous = series.at(first)?.files[0].head.previous?.file;
  const earlier = series.findIndex(({ files }) => files.some(({ name }) => name === previous));
  const neighbour = Math.max(0, (first < 0 ? series.length : first) - 1);
  return series.slice(earlier < 0 ? neighbour : earlier, Math.max(first, last + 1) + 1);
}

function countsOf(writes: readonly RowWrite[]): TableCounts[] {
  return Array.from(
    Map.groupBy(writes, ({ table }) => table),
    ([table, all]) => {
      const clearedAt = all.findLastIndex(({ key }) => key === '');
      const rows = new Map(all.slice(clearedAt + 1).map(({ key, row }) => [key, row]));
      const deleted = rows.values().reduce((count, row) => count + Number(row === ''), 0);
      return { table, cleared: clearedAt >= 0, written: rows.size - deleted, deleted };
    },
  );
}
