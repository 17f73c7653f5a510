import { partsOf } from '../../../src/definition/replica/admin/selection.ts';
import { shortened, table } from '../../../src/tooling/table.ts';
import { formatKey, formatValue, hasFields } from './row-text.ts';

export type KeyedRow = readonly [sortKey: string, row: unknown];

/** Rows with more names than this, such as maps from ids to values, share one column. */
const COLUMNS_MAX = 24;
const WIDTH_MAX = 60;

/** Returns the lines of a table with a column for each field. Long values are shortened, except in the only selected row. */
export function rowTable(rows: readonly KeyedRow[], isOnlyRow: boolean): string[] {
  const names = [...new Set(rows.flatMap(([, row]) => (hasFields(row) ? Object.keys(row) : [])))];
  const hasColumns = names.length <= COLUMNS_MAX && rows.every(([, row]) => hasFields(row));
  const fit = (text: string): string => (isOnlyRow ? text : shortened(text, WIDTH_MAX, '...'));
  const cellsOf = (row: unknown): string[] =>
    hasColumns && hasFields(row)
      ? names.map((name) => (Object.hasOwn(row, name) ? shown(row[name]) : ''))
      : [shown(row)];
  return table([
    ['KEY', ...(hasColumns ? names.map(fit) : ['ROW'])],
    ...rows.map(([key, row]) => [formatKey(partsOf(key)), ...cellsOf(row).map(fit)]),
  ]);
}

/** Only text has quotes, so a date or a bigint needs no tag here. */
function shown(value: unknown): string {
  if (value instanceof Date) return value.toISOString();
  return typeof value === 'bigint' ? `${value}n` : formatValue(value);
}
