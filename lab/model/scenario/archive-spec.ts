/** The settings under `workload.archive`. See docs/internals/lab-features.md#the-archive. */
export interface ArchiveSpec {
  readonly faults: boolean;
  readonly keepMs: number | undefined;
  readonly fileBytes: number | undefined;
  readonly upgrade: boolean;
  readonly restore: boolean;
}
