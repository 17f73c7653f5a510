import type { Violation } from '../../checkers/checker.ts';
import type { RunResult } from './run-result.ts';

/** Returns the verdict for a run, given its first violation or null. */
export function verdictOf(violation: Violation | null): RunResult['verdict'] {
  if (violation === null) return 'passed';
  return violation.undecided === true ? 'undecided' : 'violated';
}

/** All verdicts, ordered from worst to best. */
export const verdicts: readonly RunResult['verdict'][] = ['violated', 'undecided', 'passed'];
