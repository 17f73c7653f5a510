import type { Scenario } from '../../../lab/model/scenario/scenario.ts';
import { formatPage } from '../../../lab/reports/report/page/page.ts';
import type { Style } from '../../../lab/reports/report/style.ts';
import { row } from '../../../lab/reports/report/terminal.ts';
import type { RunResult } from '../../../lab/worlds/world/results/run-result.ts';
import { type CliEnvironment, FileRefused } from '../../environment.ts';
import type { ProgressLine } from '../../progress-line.ts';
import { type RunRecorder, runsToReport } from './run-recorder.ts';

/** The default folder for HTML reports, relative to the working directory. */
const FOLDER = 'kontiki-reports';

interface ReportContext {
  readonly recorder: RunRecorder;
  readonly scenarios: readonly Scenario[];
  readonly env: CliEnvironment;
  readonly progressLine: ProgressLine;
  readonly signal: AbortSignal;
}

/**
 * Writes an HTML report for the first violation found by each checker. Returns output lines with the paths of
 * the reports.
 */
export async function reportViolations(
  results: readonly RunResult[],
  { recorder, scenarios, env, progressLine, signal }: ReportContext,
  palette: Style,
): Promise<string> {
  const paths: string[] = [];
  for (const result of runsToReport(results, 'violations')) {
    progressLine.begin(`recording ${result.scenario}, seed ${result.seed}, for the HTML report`);
    const recorded = await recorder.recordingOf(result, scenarios, signal);
    progressLine.clear();
    if (recorded === null) break;
    const name = `${result.scenario.replace(/[^\p{L}\p{N}_-]+/gu, '-')}-seed-${result.seed}.html`;
    try {
      paths.push(env.writeNewFile(FOLDER, name, formatPage([result], recorded)));
    } catch (error) {
      if (!(error instanceof FileRefused)) throw error;
      env.printError(`Could not write the HTML report of the violation. ${error.message}\n`);
      break;
    }
  }
  return row('HTML report', paths, palette)
    .map((line) => `${line}\n`)
    .join('');
}
