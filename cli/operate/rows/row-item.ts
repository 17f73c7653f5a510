import { CommandRefused } from '../../../src/common/errors.ts';
import { ItemReader } from '../../../src/common/items/item-reader.ts';
import { asDecodedData } from '../../../src/definition/base/data.ts';
import { encodeRow, itemOf, ROW_BYTES_MAX } from '../../../src/definition/tables/row-writer.ts';
import { bufferOf } from '../../../src/platform/bytes/buffer-of.ts';
import { InvalidInput } from '../cluster/failures.ts';

/** The text of the largest row can be about 20 times as long as its encoding. */
export const ROW_TEXT_MAX = 32 * 2 ** 20;

/** Encodes a parsed row as the item that a member takes, with one character for each byte. @throws InvalidInput */
export function itemFrom(value: unknown, source: string): string {
  try {
    const row = encodeRow(asDecodedData(value, 'row'));
    if (row === null) throw tooLarge(value, source);
    return itemOf(row);
  } catch (error) {
    throw error instanceof CommandRefused ? new InvalidInput(`${source}: ${error.message}`) : error;
  }
}

/** @param value - The row, or as much of it as was read. */
export function tooLarge(value: unknown, source: string, isTextTooLong = false): InvalidInput {
  const hint = holdsRows(value, WRAPPERS_MAX)
    ? '. If this is an object or a list around the rows, remove it, and write one row on each line'
    : '';
  const ofText = isTextTooLong ? `, or ${ROW_TEXT_MAX / 2 ** 20} MiB of text` : '';
  return new InvalidInput(`${source}: a row cannot have more than ${ROW_BYTES_MAX} bytes${ofText}${hint}`);
}

/** The answer of an API can have its rows within this many objects, as in `{"data":{"users":[...]}}`. */
const WRAPPERS_MAX = 3;

function holdsRows(value: unknown, wrappers: number): boolean {
  if (!isContainer(value)) return false;
  const parts = Object.values(value).filter(isContainer);
  return parts.length > 1 || (wrappers > 0 && holdsRows(parts[0], wrappers - 1));
}

function isContainer(value: unknown): value is object {
  return typeof value === 'object' && value !== null && !ArrayBuffer.isView(value);
}

export function valueIn(item: Uint8Array): unknown {
  return new ItemReader(bufferOf(item)).read();
}
