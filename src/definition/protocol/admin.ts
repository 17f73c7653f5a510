// `kontiki rows` and `kontiki tasks` send these requests in the admin operations `readState` and `correctState`. The audit log
// shows a request, so new rows travel beside it, as items (common/items/item-tags.ts).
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

/** Selects the dead tasks of the queue `table` that pass every given filter. */
export interface DeadTasks {
  readonly table: string;
  readonly group?: string | undefined;
  readonly id?: string | undefined;
  /** A part of the last error. */
  readonly error?: string | undefined;
  /** Leaves out the tasks whose last attempt has a greater fencing token, and so has begun after the operator's preview. */
  readonly tokenMax?: number | undefined;
}

/** The answer to `survey-tasks` is a series of these, each of which replaces the one before. */
export interface TaskSurvey {
  /** The number of dead tasks in the queue, and how many of them have been compared with the filters. */
  readonly dead: number;
  readonly examined: number;
  readonly matching: number;
  /** The greatest fencing token of the matching tasks. */
  readonly tokenMax: number;
  /** The most frequent errors of the matching tasks, each with one task. Only the last survey has them. */
  readonly errors: readonly { readonly error: string; readonly count: number; readonly id: string }[];
}

/** One batch of `kontiki tasks`. Its answer is a `ChangedTasks`. */
export interface TaskBatch extends DeadTasks {
  readonly action: 'retry-tasks' | 'delete-tasks';
  /** The `next` of the previous batch. */
  readonly after?: KeyParts | undefined;
  /** The number of earlier batches. Only the log of the leader uses it. */
  readonly offset: number;
}

/** Pauses or resumes the queue `table`, or one of its groups. Its answer is a `ChangedPause`. */
export interface Pause {
  readonly action: 'pause-tasks' | 'resume-tasks';
  readonly table: string;
  readonly group?: string | undefined;
}

/** Leaves a running task dead. Its answer is a `StoppedTask`. */
export interface Stop {
  readonly action: 'stop-task';
  readonly table: string;
  readonly id: string;
  /** The fencing token of the attempt that the operator has seen. No later attempt is stopped, so the request can be repeated. */
  readonly token: number;
}

export interface StoppedTask {
  readonly isChange: boolean;
  /** The state afterwards, or null if the task has no row. */
  readonly state: 'waiting' | 'running' | 'dead' | null;
}

/** One batch of the ends of a caller's leases. Its answer is an `EndedLeases`. */
export interface LeaseBatch {
  readonly action: 'end-leases';
  readonly caller: string;
  /** Leaves out the leases with a greater id, which were granted after the operator's preview. */
  readonly idMax: number;
  /** The `next` of the previous batch. */
  readonly after?: number | undefined;
  /** The number of earlier batches. Only the log of the leader uses it. */
  readonly offset: number;
}

export interface EndedLeases {
  readonly ended: number;
  /** The id of the last lease, or null if none follows it. */
  readonly next: number | null;
}

export interface ChangedPause {
  readonly queue: string;
  readonly isChange: boolean;
  readonly isQueuePaused: boolean;
  readonly pausedGroups: number;
}

export interface ChangedTasks {
  readonly changed: number;
  /** The matching rows that cannot be retried, because they are no tasks or are too large. */
  readonly skipped: number;
  /** The key of the last row that was examined, or null if no dead task follows it. */
  readonly next: KeyParts | null;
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
  | { readonly action: 'sample' | 'check-import' | 'check-undo'; readonly table: string }
  | ({ readonly action: 'survey-tasks' } & DeadTasks)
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
