import { formatCounted } from '../../../../src/tooling/quantities.ts';
import { TIMEOUT_ADVICE } from '../../../worlds/workload/plain-clients.ts';
import type { RunResult } from '../../../worlds/world/results/run-result.ts';
import {
  type ComparedRuns,
  columnsOf,
  footnotesOf,
  formatMs,
  groupsOf,
  ifCalled,
  labelColumns,
  largestOf,
  measuredRuns,
  medianOf,
  percentileOfValues,
  stallOf,
  violationsOf,
} from '../comparison/figures.ts';
import { element, escapeHtml } from './markup.ts';

interface Measure {
  readonly title: string;
  of(run: RunResult): number | undefined;
}

interface Axis {
  /** Returns the position of a time, from 0 to 1. */
  place(ms: number): number;
  readonly ticks: readonly number[];
}

/** The height of a variant's strip of points, in pixels. */
const STRIP_HEIGHT = 34;
/** An axis is logarithmic if its largest value is this many times its typical one, which would otherwise be squeezed together. */
const LOGARITHMIC_FROM = 20;

/** Renders the figures of each scenario or variant, and the distributions behind them, with a point for each seed. */
export function comparisonMarkup(rows: readonly ComparedRuns[]): string {
  const areProbes = rows.some(({ results }) => results.some(({ probes }) => probes));
  const latency = areProbes ? 'latency of the probes' : 'latency';
  const ifServed = (run: RunResult, ms: number): number | undefined =>
    run.operations.acknowledged > 0 ? ms : undefined;
  const measures: Measure[] = [
    { title: 'Longest time without commits', of: stallOf },
    { title: `Median ${latency}`, of: (run) => ifServed(run, run.latencies.medianMs) },
    { title: 'Longest unavailability', of: (run) => ifCalled(run, run.longestUnavailableMs) },
  ];
  return element(
    'section',
    { class: 'comparison', 'aria-label': 'Comparison' },
    figuresMarkup(rows),
    ...footnotesOf(rows).map((note) => element('p', {}, escapeHtml(note))),
    distributionsMarkup(rows, measures),
    timeoutMarkup(rows),
  );
}

/** The clients' timeout can give all variants the same unavailability, however their failovers differ. */
function timeoutMarkup(rows: readonly ComparedRuns[]): string {
  const { length } = rows.flatMap(({ results }) =>
    measuredRuns(results).filter((run) => run.longestUnavailableIsTimeout),
  );
  const note = `Longest unavailability: in ${formatCounted(length, 'run')}, ${TIMEOUT_ADVICE}.`;
  return length === 0 ? '' : element('p', {}, escapeHtml(note));
}

function figuresMarkup(rows: readonly ComparedRuns[]): string {
  const columns = columnsOf(rows);
  const classOf = (isText?: true): string | undefined => (isText ? undefined : 'figure');
  const groups = groupsOf(columns).map((group) =>
    element(
      'th',
      { colspan: group.length, scope: 'colgroup', class: 'figure' },
      escapeHtml(group[0]?.group ?? ''),
    ),
  );
  const headings = columns.map(({ heading, isText }) =>
    element('th', { scope: 'col', class: classOf(isText) }, escapeHtml(heading)),
  );
  const body = rows.map((_, at) =>
    element(
      'tr',
      {},
      ...columns.map(({ cells, differences, isText, marks }) =>
        element(
          'td',
          { class: [classOf(isText), marks?.[at]].filter(Boolean).join(' ') || undefined },
          marks?.[at] === 'bad' ? '✗ ' : '',
          escapeHtml(cells[at] ?? ''),
          differences?.[at] ? element('small', {}, differences[at]) : '',
        ),
      ),
    ),
  );
  return element(
    'table',
    { class: 'figures' },
    rows.length > 1
      ? element(
          'caption',
          {},
          'Bold figures are the best of the rows whose runs all passed. Below a figure is its difference from the first row.',
        )
      : '',
    element('tr', {}, ...groups),
    element('tr', {}, ...headings),
    ...body,
  );
}

function distributionsMarkup(rows: readonly ComparedRuns[], measures: readonly Measure[]): string {
  const labels = labelColumns(rows);
  const all = rows.flatMap(({ results }) => measuredRuns(results));
  const axes = measures.map((measure) => axisOf(all.flatMap((run) => measure.of(run) ?? [])));
  const headings = [...labels.map(({ heading }) => heading), ...measures.map(({ title }) => title)];
  const violated = (row: ComparedRuns): string =>
    violationsOf(row) === 0
      ? ''
      : element('small', { class: 'bad' }, `✗ ${violationsOf(row)} violated, not drawn`);
  const body = rows.map((row, at) =>
    element(
      'tr',
      {},
      ...labels.map(({ cells }, column) =>
        element('th', { scope: 'row' }, escapeHtml(cells[at] ?? ''), column === 0 ? violated(row) : ''),
      ),
      ...measures.map((measure, column) =>
        element('td', {}, stripMarkup(measuredRuns(row.results), measure, axes[column] as Axis)),
      ),
    ),
  );
  return element(
    'table',
    { class: 'distributions' },
    element(
      'caption',
      {},
      'Each point is one seed, and the bar is their median. A ring marks an undecided run.',
    ),
    element('tr', {}, ...headings.map((heading) => element('th', { scope: 'col' }, escapeHtml(heading)))),
    ...body,
    element(
      'tr',
      { class: 'axes' },
      element('td', { colspan: labels.length }),
      ...axes.map((axis) => element('td', {}, axisMarkup(axis))),
    ),
  );
}

function stripMarkup(results: readonly RunResult[], measure: Measure, axis: Axis): string {
  const upright = (ms: number, name: string): string =>
    element('line', {
      class: name,
      x1: percentOf(axis, ms),
      x2: percentOf(axis, ms),
      y1: 0,
      y2: STRIP_HEIGHT,
    });
  const points = results.flatMap((run, at) => {
    const ms = measure.of(run);
    if (ms === undefined) return [];
    // Multiples of the golden ratio spread equal values evenly over the strip's height.
    const cy = (5 + ((0.5 + at * 0.618) % 1) * (STRIP_HEIGHT - 10)).toFixed(1);
    const attributes = { class: run.verdict, cx: percentOf(axis, ms), cy, r: 2.5 };
    return element('circle', attributes, element('title', {}, `seed ${run.seed}: ${formatMs(ms)}`));
  });
  const median = medianOf(results.flatMap((run) => measure.of(run) ?? []));
  return element(
    'svg',
    { height: STRIP_HEIGHT, role: 'img', 'aria-label': `${measure.title}: median ${formatMs(median)}` },
    ...axis.ticks.map((ms) => upright(ms, 'tick')),
    points.join(''),
    median === null ? '' : upright(median, 'median'),
  );
}

function axisMarkup(axis: Axis): string {
  const labels = axis.ticks.map((ms) =>
    element('text', { x: percentOf(axis, ms), y: 12 }, ms < 1000 ? `${ms} ms` : `${ms / 1000} s`),
  );
  return element('svg', { height: 16, 'aria-hidden': 'true' }, ...labels);
}

const percentOf = (axis: Axis, ms: number): string => `${(100 * axis.place(ms)).toFixed(2)}%`;

function axisOf(valuesMs: readonly number[]): Axis {
  const largest = Math.max(1, largestOf(valuesMs) ?? 1);
  const positive = valuesMs.filter((ms) => ms > 0);
  const typical = percentileOfValues(positive, 25) ?? largest;
  const steps = Array.from({ length: 10 }, (_, at) => Number(`1e${at - 1}`));
  if (largest < LOGARITHMIC_FROM * typical) {
    const step = steps.flatMap((one) => [one, 2 * one, 5 * one]).find((one) => 5 * one >= largest) ?? largest;
    const count = Math.ceil(largest / step);
    const ticks = Array.from({ length: count + 1 }, (_, at) => Number((at * step).toPrecision(3)));
    return { ticks, place: (ms) => ms / (count * step) };
  }
  const smallest = positive.reduce((a, b) => Math.min(a, b));
  const ticks = steps.filter((one) => 10 * one > smallest && one < 10 * largest);
  const [from = 1] = ticks;
  return { ticks, place: (ms) => Math.log10(Math.max(from, ms) / from) / (ticks.length - 1) };
}
