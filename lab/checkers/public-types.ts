import type * as internal from './checker.ts';

/** A violation of a checked property, in the form in which it appears in the result of a test run. */
export interface ReportedViolation extends internal.Violation {
  /** @deprecated Use `message`. */
  readonly sentence: string;
}

/** A property violation. `message` is optional here because checkers written for earlier releases omit it. */
export type Violation = Omit<ReportedViolation, 'message'> & { readonly message?: string };

/** Checks one property, such as election safety, against each event observed in a test cluster. */
export interface Checker extends Omit<internal.Checker, 'observe' | 'finish' | 'hasExamined'> {
  observe(observation: internal.WorldObservation): Violation | null;
  /** Runs the final check. Called after the run, when all faults are healed and the cluster is idle. */
  finish(atMs: number): Violation | null;
}
