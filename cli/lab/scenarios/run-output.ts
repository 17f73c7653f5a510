// What `kontiki run` prints about its finished runs.

import type { Scenario } from '../../../lab/model/scenario/scenario.ts';
import { formatAggregate, formatBriefly } from '../../../lab/reports/report/aggregate.ts';
import type { ComparedRuns } from '../../../lab/reports/report/comparison/figures.ts';
import { formatComparison, formatVariantRemarks } from '../../../lab/reports/report/comparison/table.ts';
import type { Style } from '../../../lab/reports/report/style.ts';
import { formatVerdict, titleOf } from '../../../lab/reports/report/terminal.ts';
import type { RunResult } from '../../../lab/worlds/world/results/run-result.ts';
import { formatCounted } from '../../../src/tooling/quantities.ts';
import { widthOf } from '../../../src/tooling/table.ts';
import type { TalliedRuns, Tally } from './comparing/tally.ts';
import type { RunRequest } from './run-request.ts';

/** Whether the runs are shown only as the rows of one table, and not scenario by scenario. */
export function isComparison({ hasVariants, scenarios }: RunRequest): boolean {
  return hasVariants && scenarios.length > 1;
}

/** Returns the rows of the table, or none if the request has only one run for each file. */
export function comparedRows(request: RunRequest, tally: Tally): ComparedRuns[] {
  return isComparison(request) || request.seeds.length > 1 ? tally.rows : [];
}

/** Formats the runs of one scenario. Among several scenarios, one that passed in full gets a single line. */
export function formatRuns(
  { results, elapsedMs }: TalliedRuns,
  { scenarios }: RunRequest,
  palette: Style,
): string {
  if (
    scenarios.length > 1 &&
    results.every(
      ({ verdict, notExpressed = [], notes = [], testOutput = [] }) =>
        verdict === 'passed' && notExpressed.length + notes.length + testOutput.length === 0,
    )
  )
    return formatBriefly(results, Math.max(...scenarios.map(({ name }) => widthOf(name))), palette);
  const [only] = results;
  return only !== undefined && results.length === 1
    ? formatVerdict(only, palette)
    : formatAggregate(results, palette, elapsedMs);
}

/** Formats the table of the runs so far, or returns an empty text if there is none. */
export function formatTable(request: RunRequest, tally: Tally, palette: Style): string {
  const rows = comparedRows(request, tally);
  if (rows.length === 0) return '';
  const table = formatComparison(rows, palette);
  if (!isComparison(request)) return `${request.scenarios.length > 1 ? '\n' : ''}${table}\n`;
  const results = tally.inRunOrder;
  const violated = results.find(({ verdict }) => verdict === 'violated');
  const seeds = rows[0]?.results.map(({ seed }) => seed) ?? [];
  // After Ctrl-C, the later variants can lack the last seed.
  const isPartial = results.length < rows.length * seeds.length;
  return [
    violated === undefined
      ? ''
      : `${palette.strong('The first violation:')}\n${formatVerdict(violated, palette)}\n`,
    `${titleOf(results, palette)}  ${formatCounted(rows.length, 'variant')}, each with `,
    seeds.length === 1 ? `seed ${seeds[0]}` : `seeds ${seeds[0]} to ${seeds.at(-1)}`,
    isPartial ? ', but some variants lack the last seed\n\n' : '\n\n',
    table,
    formatVariantRemarks(rows, palette),
  ].join('');
}

export function formatSummary(request: RunRequest, results: readonly RunResult[], palette: Style): string {
  const having = (verdict: 'violated' | 'undecided'): readonly Scenario[] =>
    request.scenarios.filter(({ file }) =>
      results.some((result) => result.file === file && result.verdict === verdict),
    );
  const violated = having('violated');
  const undecided = having('undecided').filter((scenario) => !violated.includes(scenario));
  const worst = violated.length > 0 ? violated : undecided;
  const also = worst === undecided || undecided.length === 0 ? '' : `; undecided: ${namesOf(undecided)}`;
  const total = `${request.scenarios.length} scenarios`;
  return worst.length === 0
    ? `${titleOf(results, palette)}  all ${total}\n`
    : `${titleOf(results, palette)}  ${worst.length} of ${total}: ${namesOf(worst)}${also}\n`;
}

function namesOf(scenarios: readonly Scenario[]): string {
  return scenarios.map(({ name }) => name).join(', ');
}
