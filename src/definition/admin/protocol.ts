// `kontiki rows` sends these requests in the admin operations `readState` and `correctState`. The audit log shows a request,
// so the new value of a row travels beside it, as one item (common/items/item-tags.ts).
//
// A key is the list of its parts. The value of a cell travels without the list in which it is stored.

export type KeyParts = readonly (string | number)[];

/** Selects the row with `key`, or the rows with `prefix`, or else all rows. */
export interface Selection {
  readonly table: string;
  readonly key?: KeyParts | undefined;
  readonly prefix?: KeyParts | undefined;
}

/** Only the member can compute the key of a new row, so the preview of a `put` needs none. */
export interface Correction {
  readonly action: 'put' | 'delete';
  readonly table: string;
  readonly key?: KeyParts | undefined;
  /** The fingerprint of the preview that the operator has confirmed. `correctState` requires it. */
  readonly fingerprint?: string | undefined;
}

/**
 * The answer to `list` is one list of `TableSummary`, and that to a correction is one `Preview`. The answer to `get` is a
 * `TableSummary`, and then chunks of items, in which each row follows its sort key.
 */
export type ReadRequest = { readonly action: 'list' } | ({ readonly action: 'get' } & Selection) | Correction;

export interface TableSummary {
  readonly name: string;
  readonly kind: 'table' | 'cell';
  readonly rows: number;
  /** The size of the encoded rows and their keys, without the indexes. */
  readonly bytes: number;
}

export interface Preview {
  readonly kind: TableSummary['kind'];
  readonly key: KeyParts;
  /** The stored row or the cell's value as an item, or null if the key has no row. */
  readonly before: Uint8Array | null;
  readonly isChange: boolean;
  /** A hash of the table, the key, and the row before and after the correction. */
  readonly fingerprint: string;
}
