import { CommandRefused } from '../../../src/common/errors.ts';
import { copyData } from '../../../src/definition/data.ts';
import { encodeRow, itemOf, ROW_BYTES_MAX } from '../../../src/definition/tables/row-writer.ts';
import { InvalidInput } from '../cluster/failures.ts';

/** The text of the largest row can be about 20 times as long as its encoding. */
export const ROW_TEXT_MAX = 32 * 2 ** 20;

/** Encodes a parsed row as the item that a member takes, with one character for each byte. @throws InvalidInput */
export function itemFrom(value: unknown, source: string): string {
  try {
    const row = encodeRow(copyData(value, 'row'));
    if (row === null) throw new InvalidInput(`${source}: a row cannot have more than ${ROW_BYTES_MAX} bytes`);
    return itemOf(row);
  } catch (error) {
    throw error instanceof CommandRefused ? new InvalidInput(`${source}: ${error.message}`) : error;
  }
}
