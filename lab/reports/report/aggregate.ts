import { formatCount, formatCounted, formatMoment, formatWall } from '../../../src/tooling/quantities.ts';
import { padded } from '../../../src/tooling/table.ts';
import type { RunResult } from '../../worlds/world/results/run-result.ts';
import { measuredRuns, medianOf } from './comparison/figures.ts';
import { remarksOf } from './omissions.ts';
import { rerunCommand } from './replay.ts';
import type { Style } from './style.ts';
import {
  formatVerdict,
  operationsLine,
  operationsName,
  remarkRows,
  row,
  testOutputLines,
  timeoutLines,
  titleOf,
} from './terminal.ts';

/**
 * The maximum number of seeds in a list, such as the seeds that failed, in the printed summary of many runs.
 * For further seeds, only their number is printed.
 */
const SEEDS_LISTED_MAX = 10;

/**
 * Formats the verdict for one scenario over several seeds, followed by the details of the first violation or,
 * if there is none, the first undecided run. The text ends with a newline, or is empty if there are no
 * results.
 *
 * @param results - The results of one scenario, in the order of their runs.
 * @param tookMs - The elapsed wall time. It is less than the sum over the runs if they ran in parallel.
 */
export function formatAggregate(
  results: readonly RunResult[],
  style: Style,
  tookMs = total(results, ({ wallMs }) => wallMs),
): string {
  const [first] = results;
  if (first === undefined) return '';
  const violated = results.filter((result) => result.verdict === 'violated');
  const undecided = results.filter((result) => result.verdict === 'undecided');
  const ineffective = countWithoutEffect(results);
  const measured = measuredRuns(results);
  const worst = violated[0] ?? undecided[0];
  return [
    `${titleOf(results, style)}  ${style.strong(first.scenario)}  ${seedsLine(results)}`,
    ...row('passed', [passedLine(results)], style),
    ...(violated.length === 0 ? [] : row('violated with', [seedList(violated)], style)),
    ...(undecided.length === 0 ? [] : row('undecided with', [seedList(undecided)], style)),
    ...row('faults', [`${rangeOf(results, (result) => result.injections.length)} per run`], style),
    ...row(
      'had no effect',
      ineffective === 0 ? [] : [`${formatCounted(ineffective, 'fault')} in all`],
      style,
    ),
    ...row('leaders elected', [`${rangeOf(results, (result) => result.leaders.length)} per run`], style),
    ...row(operationsName(first), [operationsLine(sumOperations(results))], style),
    ...row(
      'could not commit',
      spreadOf(measured.flatMap((result) => result.longestCommitStallMs ?? [])),
      style,
    ),
    ...row(
      'longest unavailable',
      [...spreadOf(measured.map((result) => result.longestUnavailableMs)), ...timeoutLines(measured)],
      style,
    ),
    ...row('ran', [ranLine(results, tookMs)], style),
    ...remarkRows(remarksOf(results), style),
    ...(worst === undefined ? row('test output', outputOfSeed(first), style) : []),
    ...row(
      'files kept in',
      results.flatMap(({ kept }) => kept ?? []),
      style,
    ),
    ...row(
      first.world === undefined ? 'replay worst outage' : 'rerun worst outage',
      [rerunCommand(longestUnavailable(results, first))],
      style,
    ),
    '',
    ...(worst === undefined
      ? []
      : [
          style.strong(worst === violated[0] ? 'The first violation:' : 'The first undecided run:'),
          formatVerdict(worst, style),
        ]),
  ].join('\n');
}

/**
 * Formats the runs of one scenario as one line of a table, whose column of names is `nameWidth` wide. Any remarks follow
 * that line.
 */
export function formatBriefly(results: readonly RunResult[], nameWidth: number, style: Style): string {
  const stallMs = results.reduce((most, result) => Math.max(most, result.longestCommitStallMs ?? 0), 0);
  const ineffective = countWithoutEffect(results);
  const faults = formatCounted(
    total(results, ({ injections }) => injections.length),
    'fault',
  );
  const line = [
    titleOf(results, style),
    style.strong(padded(results[0]?.scenario ?? '', nameWidth)),
    ...(results.length > 1 ? [seedsLine(results)] : []),
    `could not commit for ${formatMoment(stallMs).padStart(8)}`,
    ineffective === 0 ? faults : `${faults}, and ${formatCount(ineffective)} that had no effect`,
  ].join('  ');
  return [line, ...remarkRows(remarksOf(results), style)].join('\n');
}

function countWithoutEffect(results: readonly RunResult[]): number {
  return total(results, ({ withoutEffect = [] }) => withoutEffect.length);
}

function seedsLine(results: readonly RunResult[]): string {
  const seeds = results.map((result) => result.seed);
  return `${formatCounted(seeds.length, 'seed')}, ${seeds[0]} to ${seeds.at(-1)}`;
}

function passedLine(results: readonly RunResult[]): string {
  const passed = results.filter((result) => result.verdict === 'passed');
  return `${formatCount(passed.length)} of ${formatCounted(results.length, 'seed')}`;
}

function seedList(results: readonly RunResult[]): string {
  const listed = results.slice(0, SEEDS_LISTED_MAX).map((result) => result.seed);
  const more = results.length - listed.length;
  return `${results.length === 1 ? 'seed' : 'seeds'} ${listed.join(', ')}${more > 0 ? ` and ${more} more` : ''}`;
}

function spreadOf(durationsMs: readonly number[]): string[] {
  if (durationsMs.length === 0) return [];
  const sorted = durationsMs.toSorted((a, b) => a - b);
  const at = (index: number): string => formatMoment(sorted[index] ?? 0);
  return [`${at(0)} to ${at(sorted.length - 1)}, median ${formatMoment(medianOf(sorted) ?? sorted[0] ?? 0)}`];
}

function longestUnavailable(results: readonly RunResult[], first: RunResult): RunResult {
  return results.reduce((a, b) => (b.longestUnavailableMs > a.longestUnavailableMs ? b : a), first);
}

function ranLine(results: readonly RunResult[], tookMs: number): string {
  const virtualMs = total(results, (result) => result.virtualMs);
  if (results.some(({ world }) => world !== undefined)) {
    return `${formatCount(Math.round(virtualMs / 1000))} s of real time`;
  }
  const speedup = tookMs > 0 ? Math.round(virtualMs / tookMs) : 0;
  const speed = speedup > 1 ? `, ${formatCount(speedup)} times faster than real time` : '';
  return `${formatCount(Math.round(virtualMs / 1000))} s of virtual time in ${formatWall(tookMs)}${speed}`;
}

function rangeOf(results: readonly RunResult[], measure: (result: RunResult) => number): string {
  const values = results.map(measure);
  const least = values.reduce((a, b) => Math.min(a, b));
  const most = values.reduce((a, b) => Math.max(a, b));
  return least === most ? String(least) : `${least} to ${most}`;
}

function outputOfSeed(result: RunResult): string[] {
  return result.testOutput === undefined ? [] : [`seed ${result.seed}:`, ...testOutputLines(result)];
}

function sumOperations(results: readonly RunResult[]): RunResult['operations'] {
  return {
    attempted: total(results, ({ operations }) => operations.attempted),
    acknowledged: total(results, ({ operations }) => operations.acknowledged),
    failed: total(results, ({ operations }) => operations.failed),
    unknown: total(results, ({ operations }) => operations.unknown),
  };
}

function total(results: readonly RunResult[], measure: (result: RunResult) => number): number {
  return results.reduce((sum, result) => sum + measure(result), 0);
}
