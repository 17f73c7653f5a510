// `kontiki undo` sends the rows of one table in batches, to `readState` for its preview and then to `correctState`. Each row is these items:
//
//     its sort key
//     the `digestOfRow` that it must still have, or null if only its former value is acceptable
//     whether it had a former value, and then that value, if it had one
import { sha256 } from '../../platform/bytes/digest.ts';
import { type Encoded, encodeRow, itemOf } from '../tables/row-writer.ts';

/** The name in the entry of a batch. No handler can have it. */
export const UNDO = '#undo';
export const UNDO_ROWS_MAX = 500;

/** The answer is a list of `UndoneRow` for the first rows of the batch, and at least one. The caller sends the others again. */
export interface Undo {
  readonly action: 'check-undo' | 'undo';
  readonly table: string;
  /** The entry that is being undone. Only the audit log uses it. */
  readonly index: number;
}

export type UndoneRow =
  /** The row gets its former value, or has it already. */
  | 'undone'
  | 'equal'
  /** The row has neither that value nor the expected one. */
  | 'differs'
  | 'task'
  | { readonly refusal: string }
  /** Only a preview gives this. The row can be undone once these rows have given up their keys in unique indexes. */
  | { readonly holders: readonly string[] };

/** An absent row has the empty digest. */
export function digestOfRow(row: Encoded | undefined): string {
  if (row === undefined) return '';
  const digest = sha256();
  digest.update(Buffer.from(row, 'latin1'));
  return digest.finish().slice(0, 32);
}

/** Returns the items of one row, with one character for each byte. */
export function undoItems(key: string, expected: string | null, former: Encoded | undefined): string {
  const head = [key, expected, former !== undefined].map((value) => itemOf(encodeRow(value) as Encoded));
  return head.join('') + (former === undefined ? '' : itemOf(former));
}
