// `kontiki rows` sends these requests in the admin operations `readState` and `correctState`. The audit log shows a request,
// so new rows travel beside it, as items (common/items/item-tags.ts).
//
// A member ignores the fields that it does not know, so a request with a new meaning needs a new `action`.
//
// A key is the list of its parts. The value of a cell travels without the list in which it is stored.

export type KeyParts = readonly (string | number)[];

/** Selects the row with `key`, or the rows with `prefix`, or else all rows. */
export interface Selection {
  readonly table: string;
  readonly key?: KeyParts | undefined;
  readonly prefix?: KeyParts | undefined;
}

/** Like a `Selection`, by the keys that the rows have in an index. */
export interface IndexSelection extends Selection {
  readonly index: string;
}

/** Only the member can compute the key of a new row, so the preview of a `put` needs none. */
export interface Correction {
  readonly action: 'put' | 'delete';
  readonly table: string;
  readonly key?: KeyParts | undefined;
  /** The fingerprint of the preview that the operator has confirmed. `correctState` requires it. */
  readonly fingerprint?: string | undefined;
}

/** One batch of an import. Its answer is an `ImportedBatch`. */
export interface Import {
  readonly action: 'import';
  readonly table: string;
  /** The number of rows in the earlier batches of this import. Only the log of the leader uses it. */
  readonly offset: number;
}

/** A batch has at most this many rows, so that the leader evaluates it in about one slice. */
export const IMPORT_ROWS_MAX = 500;
export const EXAMPLES_MAX = 5;

/**
 * Counts the rows that the leader has taken from the beginning of a batch. It takes at least one, or else refuses the batch
 * because of its first row. The caller sends the others again.
 */
export interface ImportedBatch {
  readonly added: number;
  /** The rows whose keys were present, with the same data or with other data. */
  readonly equal: number;
  readonly differing: number;
  /** The first `EXAMPLES_MAX` differing rows, with their positions in the batch. */
  readonly examples: readonly (readonly [position: number, key: KeyParts])[];
}

/** How the functions of a table's key and indexes take a batch. Rows are named by their positions in the batch. */
export interface CheckedBatch {
  /** `invalid` has those of the rows left out that the index does not mean to leave out. */
  readonly indexes: readonly {
    readonly name: string;
    readonly leftOut: number;
    readonly invalid: readonly number[];
  }[];
  /** The number of rows that have no valid key, or for which an index throws. */
  readonly refused: number;
  readonly firstRefusal: { readonly position: number; readonly message: string } | null;
}

/**
 * The answer to `list` is one list of `TableSummary`, and that to a correction is one `Preview`. The answer to `get` and
 * `get-by-index` is a `TableSummary`, and then chunks of items, in which each row follows its own sort key. So is that to
 * `sample`, which selects rows from all over a table. The answer to `check-import` is one `CheckedBatch`.
 */
export type ReadRequest =
  | { readonly action: 'list' }
  | ({ readonly action: 'get' } & Selection)
  | ({ readonly action: 'get-by-index' } & IndexSelection)
  | { readonly action: 'sample' | 'check-import'; readonly table: string }
  | Correction;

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
