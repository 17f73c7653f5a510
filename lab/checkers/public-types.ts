import type * as internal from './checker.ts';

/** A property violation, as the result of a run reports it. */
export interface ReportedViolation extends internal.Violation {
  /** @deprecated Use `message`. */
  readonly sentence: string;
}

/** A property violation. `message` is optional here because checkers written for earlier releases omit it. */
export type Violation = Omit<ReportedViolation, 'message'> & { readonly message?: string };

/** Checks one property after every step of a cluster. */
export type Checker = internal.Checker<Violation>;
