import type { Selection, TableSummary } from '../../../src/definition/protocol/admin.ts';

/** A running cluster or a backup. */
export interface RowSource {
  list(): Promise<readonly TableSummary[]>;
  /** Passes on the selected rows of one state, in key order. It rejects unless it has passed on all of them. */
  read(selection: Selection, sink: RowSink): Promise<void>;
}

export interface RowSink {
  /** A moment of an archive does not know the number of rows in advance. */
  begin(table: { readonly kind: TableSummary['kind']; readonly rows?: number | undefined }): void;
  /** If this returns a promise, the next row waits for it. */
  add(sortKey: string, row: unknown): Promise<void> | undefined;
}
