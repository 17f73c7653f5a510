/** The settings under `workload.coordination`. See docs/coordination-scenarios.md. */
export interface CoordinationSpec {
  /** The numbers of participants that run at a time, in external clients and inside members. */
  readonly clients: number;
  readonly members: number;
  readonly ttlMs: number;
  readonly driftPerMille: number;
  readonly historyRevisions: number;
  readonly watchersMax: number;
  readonly valueBytes: number;
}
