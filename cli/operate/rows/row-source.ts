import type { Selection, TableSummary } from '../../../src/definition/protocol/admin.ts';

/** A running cluster or a backup. */
export interface RowSource {
  list(): Promise<readonly TableSummary[]>;
  /** Passes on the selected rows of one state, in key order. It rejects unless it has passed on all of them. */
  read(selection: Selection, sink: RowSink): Promise<void>;
}

export interface RowSink {
  begin(table: Pick<TableSummary, 'kind' | 'rows'>): void;
  /** If this returns a promise, the next row waits for it. */
  add(sortKey: string, row: unknown): Promise<void> | undefined;
}
