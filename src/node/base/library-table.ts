import type { Steps } from '../../platform/steps.ts';

/** One row of a library table. The key is printable ASCII of at most 1,000 characters. The bytes are never modified. */
export type Row = readonly [key: string, bytes: Uint8Array];

/** The rows of a table at one log index, in any order. */
export interface FrozenRows extends Iterable<Row> {
  /**
   * Returns the rows in the order of their keys, to be iterated twice. A table that can have millions of rows implements
   * this, and makes each row only when it is read. Otherwise a snapshot holds all of its rows at once.
   */
  sorted?(): Steps<Iterable<Row>>;
}

/** Receives the new bytes of a row, or null if the row was deleted. */
export type RowListener = (key: string, bytes: Uint8Array | null) => void;

/**
 * A part of Kontiki's own replicated state, seen as a set of rows. `LibraryState` stores the rows in every
 * snapshot, where consistency checks also cover them, and in the commits of a persistent state machine.
 *
 * Only log entries and `load` may change the rows. A table must have no rows until a format that includes it has
 * been activated (see `storage/library-format.ts`).
 */
export interface LibraryTable {
  /** From 1 to 255. Table 0 holds the active versions. */
  readonly number: number;
  /**
   * Returns the current rows, in any order. It is called between two entries, so it should only copy references.
   * The result is iterated once, after later entries may have been applied, and must not reflect them.
   */
  freeze(): FrozenRows;
  /**
   * Replaces the content with rows that come in any order, and have been verified. The old content stays until the
   * last step. This is not reported as a change. All rows may share one buffer, so a table copies the bytes that it keeps.
   */
  load(rows: Iterable<Row>): Steps;
  /** Starts reporting every change of a row. It is called only for a persistent state machine, before any entry. */
  track(onChanged: RowListener): void;
}
