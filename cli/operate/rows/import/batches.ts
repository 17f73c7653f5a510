import { IMPORT_ROWS_MAX } from '../../../../src/definition/protocol/admin.ts';
import { formatCount } from '../../../../src/tooling/quantities.ts';
import { BadLine, type InputRow, rowsIn } from './input-rows.ts';
import type { InputText } from './input-text.ts';

/** A batch ends once it has this size. With the largest row on top, it still fits into an admin call. */
const BATCH_BYTES = 256 * 1024;

/** Yields the rows of an input in batches. @throws BadLine after the rows before it, or FileRefused. */
export async function* batchesIn(input: InputText, signal: AbortSignal): AsyncGenerator<readonly InputRow[]> {
  const rows: InputRow[] = [];
  let bytes = 0;
  try {
    for await (const row of rowsIn(input, signal)) {
      rows.push(row);
      bytes += row.item.length;
      if (rows.length < IMPORT_ROWS_MAX && bytes < BATCH_BYTES) continue;
      bytes = 0;
      yield rows.splice(0);
    }
  } catch (error) {
    if (error instanceof BadLine && rows.length > 0) yield rows;
    throw error;
  }
  if (rows.length > 0) yield rows;
}

export function bytesOf(rows: readonly InputRow[]): Uint8Array {
  return Buffer.from(rows.map(({ item }) => item).join(''), 'latin1');
}

export function describeProgress(rows: number, { size, bytesRead }: InputText): string {
  const share = size ? `, ${Math.min(100, Math.floor((100 * bytesRead) / size))}% of the file` : '';
  return `${formatCount(rows)} rows${share}`;
}
