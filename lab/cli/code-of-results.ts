import { wasMachineTooBusy } from '../report/had-no-time.ts';
import type { RunResult } from '../report/run-result.ts';
import { type ExitCode, exitCode } from './exit-code.ts';

/**
 * Returns the exit code for a set of runs. It is `undecided` only if every run that did not pass was on a
 * machine too busy to check time bounds.
 */
export function exitCodeOf(results: readonly RunResult[]): ExitCode {
  const notPassed = results.filter(({ verdict }) => verdict !== 'passed');
  if (notPassed.length === 0) return exitCode.ok;
  return notPassed.every(wasMachineTooBusy) ? exitCode.undecided : exitCode.violation;
}
