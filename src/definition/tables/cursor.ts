// A cursor is the position of a page's last row, in base64url:
//
//     a big-endian hash of 4 bytes, then the row's sort key in the table or index
//
// A cursor needs no state on a member, and outlives its row. In an index, the sort key ends with the row's own, so rows with equal
// keys have different positions. Users keep cursors in links and rows, so later releases must read this form.
import { invalidValue } from '../refusals.ts';
import { finish, hashKey } from './hash.ts';

interface Order {
  readonly table: string;
  readonly index: string | undefined;
}

const HASH_BYTES = 4;

export function encodeCursor({ table, index = '' }: Order, key: string): string {
  const bytes = Buffer.allocUnsafe(HASH_BYTES + key.length);
  bytes.writeInt32BE(finish(hashKey(`${table}.${index}.${key}`)));
  bytes.write(key, HASH_BYTES, 'latin1');
  return bytes.toString('base64url');
}

/**
 * Returns the sort key. The hash exposes a cursor that was cut short, or that belongs to another order. Either would
 * silently skip or repeat rows.
 *
 * @throws CommandRefused
 */
export function decodeCursor(order: Order, cursor: unknown): string {
  const key =
    typeof cursor === 'string' ? Buffer.from(cursor, 'base64url').toString('latin1', HASH_BYTES) : '';
  if (encodeCursor(order, key) === cursor) return key;
  const source = order.index === undefined ? 'table' : 'index';
  throw invalidValue(`${order.table}.cursor`, `is not the cursor of a page of this ${source}`);
}
