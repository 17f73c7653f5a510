import type { Operation } from '../../workload/history.ts';
import type { Violation } from '../checker.ts';

/** The data needed to decide whether a run tested anything. */
export interface RunEvidence {
  readonly operations: readonly Operation[];
  /** The start of the period in which clients ran and faults were injected. `toMs` is its end. */
  readonly fromMs: number;
  readonly toMs: number;
  readonly missed: readonly MissedFault[];
}

/**
 * A scheduled fault that was never injected or had no effect because its target did not exist, such as a
 * fault aimed at the leader while there was none.
 */
export interface MissedFault {
  readonly message: string;
  /**
   * The time at which the run gave up trying to inject the fault. `withinMs` is how long it had waited for a
   * replica that the fault could target.
   */
  readonly atMs: number;
  readonly withinMs: number;
}

export const vacuousRunChecker = 'shows-something';

/**
 * Detects a run that tested nothing. A run without violations is meaningful only if a violation could have
 * occurred. If a fault found no target, or no operation was acknowledged in the first half of the run, the
 * other checkers had nothing to check. Such a run is reported as undecided, which is neither a pass nor a
 * failure.
 */
export function findVacuousRun({ operations, fromMs, toMs, missed }: RunEvidence): Violation | null {
  const undecided = ({ message, ...when }: MissedFault): Violation => ({
    checker: vacuousRunChecker,
    message: `the run is inconclusive: ${message}`,
    ...when,
    undecided: true,
  });
  const [first] = missed;
  if (first !== undefined) return undecided(first);
  const servedBy = fromMs + (toMs - fromMs) / 2;
  const isServed = operations.some(({ outcome }) => outcome?.kind === 'ok' && outcome.atMs <= servedBy);
  if (isServed) return null;
  return undecided({
    message: `nothing was acknowledged in the first half of the run (${fromMs} ms to ${servedBy} ms), so the faults had nothing to break`,
    atMs: servedBy,
    withinMs: servedBy - fromMs,
  });
}
