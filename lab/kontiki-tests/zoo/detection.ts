/** The result of one attempt to detect a mutant (a build with one deliberate bug). */
export interface Detection {
  /**
   * The number of scenarios that were run in search of the deliberate bug or, for storage certification, the
   * number of crashed or corrupted disk states that were tried.
   */
  readonly runs: number;
  readonly wallMs: number;
  /** The name of the checker that detected the deliberate bug, or null if the bug went undetected. */
  readonly checker: string | null;
  readonly message: string;
  /**
   * The number of faults in the scenario that exposed the deliberate bug, after shrinking (minimizing) it.
   * Null if no scenario was shrunk.
   */
  readonly faults: number | null;
}
