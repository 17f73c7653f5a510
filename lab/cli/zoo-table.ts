import { formatCount } from '../report/quantities.ts';
import type { Catch } from '../zoo/catch.ts';

/** The heading of the table that `kontiki zoo` prints, with one row per mutant. */
export const zooHeading =
  'mutant                            caught  runs  seconds  slowest  faults  caught by\n';

/** Formats the table row of one mutant from the results of its fuzzing campaigns. */
export function zooRow(name: string, caught: readonly Catch[]): string {
  const hits = caught.filter(isCaught);
  const seconds = caught.map(secondsOf);
  const faults = faultsLeft(caught);
  const checkers = [...new Set(hits.map(({ checker }) => checker))].join(', ');
  return `${[
    name.padEnd(32),
    `${hits.length} of ${caught.length}`.padStart(7),
    formatCount(median(caught.map(({ runs }) => runs))).padStart(5),
    median(seconds).toFixed(1).padStart(8),
    Math.max(...seconds)
      .toFixed(1)
      .padStart(8),
    (faults === null ? '-' : `${faults}`).padStart(7),
    ` ${checkers || 'none'}`,
  ].join(' ')}\n`;
}

/** Formats the summary below the table. `all` holds the campaign results of each mutant. */
export function zooSummary(all: readonly (readonly Catch[])[]): string {
  const searches = all.flat();
  const seconds = searches.map(secondsOf);
  const faults = all.map(faultsLeft).filter((count) => count !== null);
  const left = faults.length === 0 ? '' : `; the median shrunk scenario has ${median(faults)} faults`;
  return (
    `\n${searches.filter(isCaught).length} of ${searches.length} campaigns caught their mutant; median time ` +
    `${median(seconds).toFixed(1)} s, slowest ${Math.max(...seconds).toFixed(1)} s${left}\n`
  );
}

const isCaught = ({ checker }: Catch): boolean => checker !== null;
const secondsOf = ({ wallMs }: Catch): number => wallMs / 1000;
/**
 * Returns the number of faults in a mutant's shrunk scenario, or null. Only one campaign per mutant shrinks
 * its scenario.
 */
const faultsLeft = (caught: readonly Catch[]): number | null =>
  caught.find((one) => one.faults !== null)?.faults ?? null;

function median(values: readonly number[]): number {
  const sorted = [...values].sort((a, b) => a - b);
  return sorted[Math.floor((sorted.length - 1) / 2)] ?? 0;
}
