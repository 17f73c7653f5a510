import { formatPage } from '../report/page.ts';
import type { RunResult } from '../report/run-result.ts';
import type { Style } from '../report/style.ts';
import { row } from '../report/terminal.ts';
import type { Scenario } from '../scenario/scenario.ts';
import type { LiveLine } from './live-line.ts';
import { FileRefused, type Machine } from './machine.ts';
import { chosenOf, type RunDrawing } from './run-drawing.ts';

/** The default folder for HTML reports, relative to the working directory. */
const FOLDER = 'kontiki-reports';

interface Surroundings {
  readonly drawing: RunDrawing;
  readonly scenarios: readonly Scenario[];
  readonly machine: Machine;
  readonly live: LiveLine;
  readonly signal: AbortSignal;
}

/**
 * Writes an HTML report for the first violation found by each checker. Returns output lines with the paths of
 * the reports.
 */
export async function reportViolations(
  results: readonly RunResult[],
  { drawing, scenarios, machine, live, signal }: Surroundings,
  palette: Style,
): Promise<string> {
  const told: string[] = [];
  for (const result of chosenOf(results, 'violations')) {
    live.begin(`recording ${result.scenario}, seed ${result.seed}, for the HTML report`);
    const drawn = await drawing.of(result, scenarios, signal);
    live.clear();
    if (drawn === null) break;
    const name = `${result.scenario.replace(/[^\w-]+/g, '-')}-seed-${result.seed}.html`;
    try {
      told.push(machine.keepNew(FOLDER, name, formatPage([result], drawn)));
    } catch (error) {
      if (!(error instanceof FileRefused)) throw error;
      machine.complain(`Could not write the HTML report of the violation. ${error.message}\n`);
      break;
    }
  }
  return row('HTML report', told, palette)
    .map((line) => `${line}\n`)
    .join('');
}
