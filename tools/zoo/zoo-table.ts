import type { Detection } from '../../lab/kontiki-tests/zoo/detection.ts';
import { formatCount, formatCounted } from '../../src/tooling/quantities.ts';
import { table } from '../../src/tooling/table.ts';

const lineOf = (row: readonly (string | number)[]): string =>
  `${table([row], { rightAligned: [1, 2, 3, 4, 5], widthsMin: [32, 6, 5, 7, 7, 6] })[0]}\n`;

/**
 * The heading of the table that `npm run zoo` prints, with one row per mutant (a build with one deliberate
 * bug).
 */
export const zooHeading = lineOf(['mutant', 'caught', 'runs', 'seconds', 'slowest', 'faults', 'caught by']);

/**
 * Formats the table row of one mutant (a build with one deliberate bug): how many fuzzing campaigns found the
 * bug, and how quickly.
 */
export function zooRow(name: string, results: readonly Detection[]): string {
  const hits = results.filter(isCaught);
  const seconds = results.map(secondsOf);
  const faults = faultsAfterShrinking(results);
  const checkers = [...new Set(hits.map(({ checker }) => checker))].join(', ');
  return lineOf([
    name,
    `${hits.length} of ${results.length}`,
    formatCount(median(results.map(({ runs }) => runs))),
    median(seconds).toFixed(1),
    Math.max(...seconds).toFixed(1),
    faults ?? '-',
    checkers || 'none',
  ]);
}

/**
 * Formats the summary below the table of `npm run zoo`. `all` holds, for each deliberate bug (mutant), the
 * results of the fuzzing campaigns that searched for it.
 */
export function zooSummary(all: readonly (readonly Detection[])[]): string {
  const campaigns = all.flat();
  const seconds = campaigns.map(secondsOf);
  const faults = all.map(faultsAfterShrinking).filter((count) => count !== null);
  const faultsNote =
    faults.length === 0 ? '' : `; the median shrunk scenario has ${formatCounted(median(faults), 'fault')}`;
  return (
    `\n${campaigns.filter(isCaught).length} of ${campaigns.length} campaigns caught their mutant; median time ` +
    `${median(seconds).toFixed(1)} s, slowest ${Math.max(...seconds).toFixed(1)} s${faultsNote}\n`
  );
}

const isCaught = ({ checker }: Detection): boolean => checker !== null;
const secondsOf = ({ wallMs }: Detection): number => wallMs / 1000;
/**
 * Returns the number of faults in the minimized scenario that exposed a deliberate bug (mutant), or null if
 * no scenario was minimized. Of the fuzzing campaigns in `results`, at most one minimizes its scenario.
 */
const faultsAfterShrinking = (results: readonly Detection[]): number | null =>
  results.find((one) => one.faults !== null)?.faults ?? null;

function median(values: readonly number[]): number {
  const sorted = [...values].sort((a, b) => a - b);
  return sorted[Math.floor((sorted.length - 1) / 2)] ?? 0;
}
