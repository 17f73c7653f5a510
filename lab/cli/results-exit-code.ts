import { wasMachineTooBusy } from '../report/machine-too-busy.ts';
import type { RunResult } from '../world/results/run-result.ts';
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
