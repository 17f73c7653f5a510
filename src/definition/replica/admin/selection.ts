// Finds the tables and rows that an operator names. A running member and the reader of a backup share these rules.
import { spellingHint } from '../../../common/did-you-mean.ts';
import { InvalidOptions } from '../../../common/errors.ts';
import type { KeyParts, Selection, TableSummary } from '../../protocol/admin.ts';
import { PREFIX_END, sortKey } from '../../tables/sort-key.ts';

export const CELL_KEY = sortKey(0) as string;

/** Neither a snapshot nor the log marks its cells, so they are recognized by their shape. */
export function looksLikeCell(key: string, row: unknown): row is readonly [value: unknown] {
  return key === CELL_KEY && Array.isArray(row) && row.length === 1;
}

export function unknownTable(name: unknown, names: readonly string[], place: string): InvalidOptions {
  const hint = spellingHint(String(name), names) || '; `kontiki rows` lists the tables';
  return new InvalidOptions([`${place} has no table ${String(name)}${hint}`]);
}

export function unknownRequest(): InvalidOptions {
  return new InvalidOptions(['this member does not know the request; use the `kontiki` of its release']);
}

/** Returns the selected sort keys, from `from` up to `to`, exclusive. @throws InvalidOptions */
export function rangeOf(
  { table, key, prefix }: Selection,
  kind: TableSummary['kind'],
): { readonly from: string; readonly to: string } {
  const parts = key ?? prefix;
  if (kind === 'cell' && parts !== undefined)
    throw new InvalidOptions([`${table} is a cell, which has no keys`]);
  const from = sortKey(parts ?? []);
  if (from === null || (from === '' && key !== undefined))
    throw new InvalidOptions(['a key must be a string, a number or a list of those']);
  return { from, to: from + (key === undefined ? PREFIX_END : '\x00') };
}

/** Like `rangeOf`, for the entries of an index. Each is a key in the index, a zero byte, and the sort key of a row. */
export function indexRangeOf(selection: Selection): ReturnType<typeof rangeOf> {
  const { from, to } = rangeOf(selection, 'table');
  return selection.key === undefined ? { from, to } : { from: to, to: `${from}\x01` };
}

/** Returns the sort key of the row in an entry of an index. */
export function rowKeyIn(entry: string): string {
  let at = 0;
  while (at < entry.length && entry[at] !== '\x00') at = endOfPart(entry, at);
  return entry.slice(at + 1);
}

/** Reverses `sortKey`. */
export function partsOf(key: string): KeyParts {
  const parts: (string | number)[] = [];
  for (let at = 0; at < key.length;) {
    const end = endOfPart(key, at);
    parts.push(key[at] === '\x01' ? numberIn(key.slice(at + 1, end)) : stringIn(key.slice(at + 1, end - 1)));
    at = end;
  }
  return parts;
}

/** Returns the sort key of the first part of a key. */
export const firstPartOf = (key: string): string => key.slice(0, endOfPart(key, 0));

/** Returns the position after the part that begins at `from`. */
function endOfPart(key: string, from: number): number {
  if (key[from] === '\x01') return from + 9;
  let at = from;
  while (at < key.length && (key[at] !== '\x00' || key[at + 1] === '\xff')) at += 1;
  return at + 1;
}

function stringIn(text: string): string {
  return Buffer.from(text.replaceAll('\x00\xff', '\x00'), 'latin1').toString();
}

function numberIn(text: string): number {
  const bytes = Buffer.from(text, 'latin1');
  const isNegative = text.charCodeAt(0) < 0x80;
  return isNegative ? Buffer.from(bytes.map((byte) => ~byte)).readDoubleBE() : -bytes.readDoubleBE();
}
