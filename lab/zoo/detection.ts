/** What became of one search for a planted bug. */
export interface Detection {
  /** Runs, or states of a disk, that it took. */
  readonly runs: number;
  readonly wallMs: number;
  /** null: it got away. */
  readonly checker: string | null;
  readonly message: string;
  /** Faults that its smallest scenario has; null: it was not made small. */
  readonly faults: number | null;
}
