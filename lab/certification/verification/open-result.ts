import type { CheckFailed } from './check-failed.ts';
import type { RecoveredState } from './recovered-state.ts';

/** The result of opening a storage on one disk image, before it is compared with any expectation. */
export interface OpenResult {
  /** The recovered state, or null if opening or reading the storage failed with `error`. */
  readonly shown: RecoveredState | null;
  /**
   * True if the storage first opened normally and failed only when it was read. This result then comes from
   * opening it a second time.
   */
  readonly isSecond: boolean;
  readonly error: unknown;
  /**
   * The failure, if any, from writing to the recovered storage and reopening it. This test is skipped if a
   * log reports damage.
   */
  readonly followUpFailure: CheckFailed | null;
  /**
   * The result of reopening with quarantine enabled, after the storage refused to open because its durable
   * state was lost. Null if there was no such refusal.
   */
  readonly replacement: Omit<OpenResult, 'replacement'> | null;
}
