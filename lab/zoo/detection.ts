/** The result of one attempt to detect a mutant. */
export interface Detection {
  /** The number of scenario runs, or of disk states in a certification, that were tried. */
  readonly runs: number;
  readonly wallMs: number;
  /** The checker that detected the mutant, or null if the mutant survived. */
  readonly checker: string | null;
  readonly message: string;
  /** The number of faults in the shrunk scenario, or null if no scenario was shrunk. */
  readonly faults: number | null;
}
