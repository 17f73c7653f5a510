import { wasMachineTooBusy } from '../../../lab/reports/report/machine-too-busy.ts';
import type { RunResult } from '../../../lab/worlds/world/results/run-result.ts';
import { type ExitCode, exitCode } from '../../exit-code.ts';

/**
 * Returns the exit code for a set of runs: `ok` if all passed, `undecided` if every run that did not pass was
 * on a machine too overloaded to check time bounds, and `violation` otherwise.
 */
export function exitCodeOf(results: readonly RunResult[]): ExitCode {
  const notPassed = results.filter(({ verdict }) => verdict !== 'passed');
  if (notPassed.length === 0) return exitCode.ok;
  return notPassed.every(wasMachineTooBusy) ? exitCode.undecided : exitCode.violation;
}
