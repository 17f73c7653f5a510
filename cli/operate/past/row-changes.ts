// How `kontiki history` and `kontiki undo` show an entry and a row's two sides.
import { looksLikeCell, partsOf } from '../../../src/definition/replica/admin/selection.ts';
import { decodeRow } from '../../../src/definition/tables/row-reader.ts';
import { isOfCell, type RowChange } from '../../../src/service/archive/rows/followed-rows.ts';
import { formatKey, formatValue, hasFields } from '../rows/row-text.ts';

/** A side is absent if the key has no row there. The value of a cell can be undefined. */
export interface Sides {
  readonly before?: unknown;
  readonly after?: unknown;
}

export function sidesOf({ key, before, after }: RowChange): Sides {
  const shown = (encoded: string): unknown => {
    const row = decodeRow(encoded);
    return looksLikeCell(key, row) ? row[0] : row;
  };
  return { ...(before && { before: shown(before) }), ...(after && { after: shown(after) }) };
}

/** Returns one line for a row that was added or deleted, and otherwise one for each field that differs. */
export function describeSides(sides: Sides): string[] {
  const { before, after } = sides;
  if (!('before' in sides)) return [`added ${formatValue(after)}`];
  if (!('after' in sides)) return [`deleted ${formatValue(before)}`];
  if (!hasFields(before) || !hasFields(after)) return [`${formatValue(before)} -> ${formatValue(after)}`];
  const fields = Object.keys({ ...before, ...after }).flatMap((name) => {
    const [from, to] = [before, after].map((row) =>
      Object.hasOwn(row, name) ? formatValue(row[name]) : '(none)',
    );
    return from === to ? [] : `${name}: ${from} -> ${to}`;
  });
  return fields.length > 0 ? fields : ['only the order of the fields has changed'];
}

export function nameOfRow(change: RowChange): string {
  return isOfCell(change) ? change.table : `${change.table} ${formatKey(partsOf(change.key))}`;
}
