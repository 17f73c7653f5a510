// `kontiki upgrade` follows the migration of a definition with `replicate: 'writes'`. It sends a `MigrationWatch` as the argument
// `watch` of the admin operation `activateVersion`. The leader then reports `MigrationProgress`, and answers a dry run with a
// `TrialReport`. None of this is public.

export interface MigrationWatch {
  /** Whether the call outlasts its timeout for as long as the migration makes progress. */
  readonly waits: boolean;
}

export interface TriedRows {
  readonly rowsRead: number;
  readonly rowsWritten: number;
}

/** `bytes` measures the writes that the trial has recorded, that a majority has stored, or that remain to be applied. */
export type MigrationProgress =
  | ({ readonly phase: 'trial'; readonly bytes: number } & TriedRows)
  | { readonly phase: 'replication' | 'activation'; readonly bytes: number };

export interface TrialReport extends TriedRows {
  readonly trialMs: number;
}
