import { printable } from '../../../../src/platform/printable.ts';
import { formatCount, formatCounted } from '../../../../src/tooling/quantities.ts';
import type { Scenario } from '../../../model/scenario/scenario.ts';
import { type RunResult, verdicts } from '../../../worlds/world/results/run-result.ts';
import { wasMachineTooBusy } from '../machine-too-busy.ts';
import { settingsOf } from '../replay.ts';
import { fairnessNotes } from './fairness.ts';
import { type LatencyHistogram, percentileOf } from './latency-histogram.ts';

/** The runs of one scenario or variant, which make one row of a comparison. */
export interface ComparedRuns {
  readonly results: readonly RunResult[];
  /** The latencies of the runs that `measuredRuns` selects. */
  readonly latencies: LatencyHistogram;
  readonly scenario?: Scenario;
  /** Whether the user's own code has replaced the scenario's workload. */
  readonly runsUserCode?: boolean;
}

/** A column of a comparison, with one cell for each row. */
export interface Column {
  /** The heading that neighbouring columns share, or an empty text. */
  readonly group: string;
  readonly heading: string;
  /** Text is aligned to the left, and figures to the right. */
  readonly isText?: true;
  readonly cells: readonly string[];
  /** How each figure differs from the first row's, such as `+120 ms`. It is empty in that row, and where a figure is missing. */
  readonly differences?: readonly string[];
  /** Which cells hold the column's best figure, or verdicts with a violation. */
  readonly marks?: readonly ('best' | 'bad' | null)[];
}

/**
 * Returns the runs that give figures. A violation stops a run, even if a busy machine excuses it. That often happens in the
 * middle of an outage, so the run's figures would make the worst variant look like the best.
 */
export function measuredRuns(results: readonly RunResult[]): RunResult[] {
  return results.filter((run) => run.verdict !== 'violated' && !wasMachineTooBusy(run));
}

/** Stands for a percentile for which there are too few values, and for a figure that was not measured. */
const NO_FIGURE = '-';

/** Returns the columns that tell the rows apart: the scenario if there are several, and each overridden setting. */
export function labelColumns(rows: readonly ComparedRuns[]): Column[] {
  const firsts = rows.flatMap(({ results }) => results.slice(0, 1));
  const paths = [...new Set(firsts.flatMap(({ variant = {} }) => Object.keys(variant)))];
  const text = (heading: string, cellOf: (run: RunResult) => string): Column => ({
    group: '',
    heading,
    isText: true,
    cells: firsts.map(cellOf),
  });
  const isAmbiguous = ({ scenario, file }: RunResult): boolean =>
    firsts.some((one) => one.scenario === scenario && one.file !== file);
  const scenarios = text('scenario', (run) => (isAmbiguous(run) ? printable(run.file) : run.scenario));
  return [
    ...(paths.length === 0 || new Set(scenarios.cells).size > 1 ? [scenarios] : []),
    ...paths.map((path) =>
      text(path.replace(/^cluster\./, ''), ({ variant }) => variant?.[path] ?? 'as written'),
    ),
  ];
}

/** @param rows - Each must have a result. */
export function columnsOf(rows: readonly ComparedRuns[]): Column[] {
  const all = rows.flatMap(({ results }) => results);
  const areProbes = all.some(({ probes }) => probes !== undefined);
  const column = (
    group: string,
    heading: string,
    figureOf: (row: ComparedRuns) => number | null,
    format: (figure: number | null) => string = formatMs,
    best: (...figures: number[]) => number = Math.min,
  ): Column => {
    const figures = rows.map((row) => figureOf({ ...row, results: measuredRuns(row.results) }));
    const [first = null] = figures;
    const differences = figures.map((figure, at) => {
      if (at === 0 || figure === null || first === null) return '';
      // Equal means can differ by a rounding error.
      const difference = Number((figure - first).toFixed(9));
      return `${signOf(difference)}${format(Math.abs(difference))}`;
    });
    const cells = figures.map(format);
    const rivals = figures.map((figure, at) => (hasPassed(rows[at]) ? figure : null));
    const bestCell = format(best(...rivals.filter((figure) => figure !== null)));
    const isBest = rivals.map((figure, at) => figure !== null && cells[at] === bestCell);
    const isTie = rivals.every((figure, at) => figure === null || isBest[at]);
    return { group, heading, cells, differences, marks: isBest.map((is) => (is && !isTie ? 'best' : null)) };
  };
  const stalls = ({ results }: ComparedRuns): number[] => results.flatMap((run) => stallOf(run) ?? []);
  const perRun = (
    heading: string,
    measure: (run: RunResult) => number | undefined,
    format = formatMean,
    best = Math.min,
  ): Column =>
    column(
      'mean of a run',
      heading,
      ({ results }) => meanOf(results.flatMap((run) => measure(run) ?? [])),
      format,
      best,
    );
  const stall = areProbes ? 'time without commits of probes' : 'time without commits';
  const latency = areProbes ? 'probe latency' : 'latency';
  return [
    ...labelColumns(rows),
    {
      group: '',
      heading: 'verdicts',
      isText: true,
      cells: rows.map(({ results }) => describeVerdicts(results)),
      marks: rows.map((row) => (violationsOf(row) > 0 ? 'bad' : null)),
    },
    column(stall, 'median', (row) => medianOf(stalls(row))),
    column(stall, 'p99', (row) => percentileOfValues(stalls(row), 99)),
    column(stall, 'longest', (row) => largestOf(stalls(row))),
    column(latency, 'p50', ({ latencies }) => percentileOf(latencies, 50)),
    column(latency, 'p99', ({ latencies }) => percentileOf(latencies, 99)),
    ...(areProbes ? [] : [perRun('calls/s', ({ rate }) => rate?.achieved, formatMean, Math.max)]),
    perRun(areProbes ? 'failed probes' : 'failed', (run) => ifCalled(run, run.operations.failed)),
    perRun('unknown', (run) => ifCalled(run, run.operations.unknown)),
    // Every run begins with an election, which says nothing about its settings.
    perRun('elections', ({ leaders }) => Math.max(0, leaders.length - 1)),
    ...(all.some(({ resources }) => resources !== undefined)
      ? [perRun('on disk', (run) => bytesOnDisk(run) ?? undefined, formatBytes)]
      : []),
  ];
}

const hasPassed = (row: ComparedRuns | undefined): boolean =>
  row?.results.every(({ verdict }) => verdict === 'passed') === true;

export function violationsOf({ results }: ComparedRuns): number {
  return results.filter(({ verdict }) => verdict === 'violated').length;
}

/** Names the only row whose runs all passed, or else the one of those with the shortest median time without commits. */
function winnerNotes(rows: readonly ComparedRuns[]): string[] {
  const nameAt = (at: number): string =>
    labelColumns(rows)
      .map(({ heading, cells }) => `${heading} ${cells[at]}`)
      .join(', ');
  if (rows.length > 1 && rows.filter(hasPassed).length === 1)
    return [`The winner is ${nameAt(rows.findIndex(hasPassed))}, because only its runs all passed.`];
  const { group, marks = [] } = columnsOf(rows).find(({ heading }) => heading === 'median') ?? {};
  const at = marks.indexOf('best');
  return at < 0 || at !== marks.lastIndexOf('best')
    ? []
    : [`Of the rows whose runs all passed, ${nameAt(at)} wins by the median ${group}.`];
}

const signOf = (difference: number): string => (difference === 0 ? '±' : difference > 0 ? '+' : '−');

/** Returns the sentences that a reader needs beside the table. */
export function footnotesOf(rows: readonly ComparedRuns[]): string[] {
  const settings = rows.flatMap(({ results: [first] }) =>
    first && first.world === undefined ? settingsOf(first) : [],
  );
  const unmodelled = ['codec', 'shards', 'backend'].filter((name) =>
    settings.some((one) => new RegExp(`^cluster(\\.|=.*\\b)${name}[=:]`).test(one)),
  );
  const lacksFigure = columnsOf(rows).some(({ cells, isText }) => !isText && cells.includes(NO_FIGURE));
  const all = rows.flatMap(({ results }) => results);
  const stopped = all.length - measuredRuns(all).length;
  return [
    ...winnerNotes(rows),
    ...(stopped === 0
      ? []
      : [
          `The figures leave out ${formatCounted(stopped, 'run')} that ended at a failed check, which can cut an outage short.`,
        ]),
    ...(lacksFigure
      ? ['A dash marks a figure with too few runs or calls. A median needs 2, and a p99 needs 100.']
      : []),
    ...unmodelled.map(
      (name) =>
        `The simulator has no processor time and no real compression. Compare \`${name}\` on real processes, with --world processes.`,
    ),
    ...fairnessNotes(
      rows.flatMap(({ scenario, runsUserCode }) => (scenario && !runsUserCode ? [scenario] : [])),
    ),
  ];
}

/** A run that ended before its first call has zeros, which would make the worst variant look like the best. */
export function ifCalled({ operations }: RunResult, figure: number | undefined): number | undefined {
  return operations.attempted === 0 ? undefined : figure;
}

/** Returns a run's longest time without commits, if it was measured. */
export function stallOf(run: RunResult): number | undefined {
  return run.probes === undefined ? run.longestCommitStallMs : ifCalled(run, run.longestCommitStallMs);
}

export function percentileOfValues(values: readonly number[], percent: number): number | null {
  return percentileOf(
    values.map((value) => [value, 1] as const),
    percent,
  );
}

/** Returns the middle value, or the mean of the two middle ones. Returns null if there are fewer than two values. */
export function medianOf(values: readonly number[]): number | null {
  const sorted = values.toSorted((a, b) => a - b);
  const { length } = sorted;
  return length < 2 ? null : meanOf(sorted.slice(Math.floor((length - 1) / 2), Math.floor(length / 2) + 1));
}

export function largestOf(values: readonly number[]): number | null {
  return values.length === 0 ? null : values.reduce((a, b) => Math.max(a, b));
}

/** Formats a time with three significant digits. */
export function formatMs(ms: number | null): string {
  if (ms === null) return NO_FIGURE;
  const rounded = Number(ms.toPrecision(3));
  return rounded < 1000 ? `${withThreeDigits(rounded)} ms` : `${withThreeDigits(rounded / 1000)} s`;
}

function withThreeDigits(value: number): string {
  return value >= 100 ? formatCount(Math.round(value)) : value.toFixed(value >= 10 ? 1 : 2);
}

function describeVerdicts(results: readonly RunResult[]): string {
  return verdicts
    .toReversed()
    .map((verdict) => [verdict, results.filter((run) => run.verdict === verdict).length] as const)
    .flatMap(([verdict, count]) => (count === 0 ? [] : `${formatCount(count)} ${verdict}`))
    .join(', ');
}

/** Returns the size of the largest replica's directory, as it was last measured. */
function bytesOnDisk({ resources = [] }: RunResult): number | null {
  const latest = new Map(
    resources.toSorted((a, b) => a.atMs - b.atMs).map(({ replica, diskBytes }) => [replica, diskBytes]),
  );
  return largestOf([...latest.values()]);
}

function meanOf(values: readonly number[]): number | null {
  return values.length === 0 ? null : values.reduce((a, b) => a + b) / values.length;
}

function formatMean(mean: number | null): string {
  if (mean === null) return NO_FIGURE;
  // A rare event must not be rounded to none.
  if (mean > 0 && mean < 0.1) return mean.toPrecision(1);
  return mean < 100 ? mean.toFixed(1) : formatCount(Math.round(mean));
}

function formatBytes(bytes: number | null): string {
  if (bytes === null) return NO_FIGURE;
  return bytes < 1000 * 1024
    ? `${withThreeDigits(bytes / 1024)} KiB`
    : `${withThreeDigits(bytes / 1024 ** 2)} MiB`;
}

/** Splits columns into the runs of neighbours that share a group. */
export function groupsOf(columns: readonly Column[]): Column[][] {
  const groups: Column[][] = [];
  for (const column of columns) {
    const last = groups.at(-1);
    if (last?.[0]?.group === column.group) last.push(column);
    else groups.push([column]);
  }
  return groups;
}
