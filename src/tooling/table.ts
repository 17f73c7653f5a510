// Lays out text for a terminal, on which a character takes zero, one or two columns.
import measure from 'fast-string-truncated-width';
import { printable } from '../platform/printable.ts';

export interface TableLayout {
  /** The positions of the columns that are aligned to the right, counted from 0. */
  readonly rightAligned?: readonly number[];
  /** The least width of each column. These keep a table aligned that is printed one row at a time. */
  readonly widthsMin?: readonly number[];
}

/** Returns the lines of a table, which are safe to print. The first row is normally the heading. */
export function table(
  rows: readonly (readonly (string | number)[])[],
  { rightAligned = [], widthsMin = [] }: TableLayout = {},
): string[] {
  const cells = rows.map((row) => row.map((cell) => printable(String(cell))));
  const widths = [...widthsMin];
  for (const row of cells)
    for (const [column, cell] of row.entries()) widths[column] = Math.max(widths[column] ?? 0, widthOf(cell));
  const align = (cell: string, column: number, row: readonly string[]): string => {
    if (rightAligned.includes(column)) return spacesFor(cell, widths[column] ?? 0) + cell;
    // One very long last cell must not make every line as long.
    return column === row.length - 1 ? cell : padded(cell, widths[column] ?? 0);
  };
  return cells.map((row) => row.map(align).join('  ').trimEnd());
}

export function widthOf(text: string): number {
  return measure(text).width;
}

/** Appends spaces until the text takes `width` columns. */
export function padded(text: string, width: number): string {
  return text + spacesFor(text, width);
}

/** Returns the text if it fits into `widthMax` columns, and otherwise its beginning with the ellipsis. */
export function shortened(text: string, widthMax: number, ellipsis = ''): string {
  const { truncated, index } = measure(text, { limit: widthMax, ellipsis });
  // The index can lie within a surrogate pair.
  return truncated ? text.slice(0, index).replace(/\p{Surrogate}$/u, '') + ellipsis : text;
}

function spacesFor(text: string, width: number): string {
  return ' '.repeat(Math.max(0, width - widthOf(text)));
}
