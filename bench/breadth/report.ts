import { median } from '../support/percentile.ts';
import type { Row } from './measure.ts';

/** The figures of each round. A list is empty if its baseline or build did not run. */
export interface Result extends Row {
  /** The heading under which the result is published. */
  readonly feature: string;
  readonly ms: readonly number[];
  readonly baselineMs: readonly number[];
  readonly otherMs: readonly number[];
}

type Group = [Result, ...Result[]];

/** Formats the line that is printed as soon as a result is known. Only this line shows the other build. */
export function formatLine(result: Result, otherName: string | null): string {
  const { via, input, ms, otherMs } = result;
  const name = [operationOf(result), via, input].filter(Boolean).join(', ');
  const other = otherName === null ? '' : `; ${otherName}, ${formatMs(otherMs)}: ${formatRatio(ms, otherMs)}`;
  return `  ${name.padEnd(72)} ${formatFigure(result)}; baseline: ${formatBaseline([result])}${other}`;
}

/** Formats a heading and a Markdown table for each feature. */
export function formatTables(results: readonly Result[]): string {
  return [...Map.groupBy(results, ({ feature }) => feature)]
    .map(([feature, ofFeature]) => `### ${feature}\n\n${formatTable(ofFeature)}`)
    .join('\n\n');
}

/** Each interface has a column, unless several interfaces share no operation, which would leave most cells empty. */
function formatTable(results: readonly Result[]): string {
  const rows = groupsOf(results, operationOf).flatMap((ofOperation) =>
    groupsOf(ofOperation, ({ input }) => input),
  );
  const interfaces = [...new Set(results.map(({ via }) => via))];
  const isSparse = interfaces.length > 1 && rows.length === results.length;
  const heads = ['Operation', 'Input', 'Baseline', ...(isSparse ? ['Through', 'Kontiki'] : interfaces)];
  const body = rows.map((row) => {
    const [first] = row;
    const figures = isSparse
      ? [first.via, formatFigure(first)]
      : interfaces.map((name) =>
          row
            .filter(({ via }) => via === name)
            .map(formatFigure)
            .join(),
        );
    return [operationOf(first), first.input, formatBaseline(row), ...figures];
  });
  return [heads, heads.map(() => '---'), ...body].map((cells) => `| ${cells.join(' | ')} |`).join('\n');
}

function groupsOf(results: readonly Result[], keyOf: (result: Result) => string): Group[] {
  return [...Map.groupBy(results, keyOf).values()] as Group[];
}

function operationOf({ operation, isElapsed }: Result): string {
  return isElapsed ? `${operation} (elapsed)` : operation;
}

/** The time is the median of the baseline's rounds beside all interfaces. */
function formatBaseline(row: Group): string {
  const [{ baseline }] = row;
  if (baseline === null) return 'none';
  const times = row.flatMap(({ baselineMs }) => baselineMs);
  return `${baseline}, ${times.length === 0 ? 'not installed' : formatMs(times)}`;
}

/** The range is that of the ratio, or that of the time if no baseline has run. */
function formatFigure({ ms, baselineMs }: Result): string {
  if (baselineMs.length === 0) return formatMs(ms) + formatRange(ms, 3);
  return `${formatMs(ms)}, ${formatRatio(ms, baselineMs)}`;
}

function formatMs(times: readonly number[]): string {
  return `${format(median(times), 3)} ms`;
}

/** A ratio compares two figures of one round, so a drift in the machine's speed cancels out. */
function formatRatio(own: readonly number[], theirs: readonly number[]): string {
  const ratios = theirs.map((ms, round) => (own[round] as number) / ms);
  return `${format(median(ratios), 2)}×${formatRange(ratios, 2)}`;
}

function formatRange(values: readonly number[], digits: number): string {
  if (values.length === 1) return '';
  return ` (${format(Math.min(...values), digits)} to ${format(Math.max(...values), digits)})`;
}

function format(value: number, digits: number): string {
  return value.toLocaleString('en', { maximumSignificantDigits: digits });
}
