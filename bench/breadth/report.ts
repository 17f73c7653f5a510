import { median } from '../support/percentile.ts';
import type { Row } from './measure.ts';

/** The figures of each round. A list is empty if its baseline or build did not run. */
export interface Result extends Row {
  readonly ms: readonly number[];
  readonly baselineMs: readonly number[];
  readonly otherMs: readonly number[];
}

/** Formats the line that is printed as soon as a row is known. */
export function formatLine(result: Result, otherName: string | null): string {
  const [operation, via, input, ms, baseline, ratio, otherMs, otherRatio] = cellsOf(result);
  const other = otherName === null ? '' : `; ${otherName}, ${otherMs}: ${otherRatio} times`;
  return `  ${[operation, via, input].filter(Boolean).join(', ').padEnd(72)} ${ms}; ${baseline}${ratio && `: ${ratio} times`}${other}`;
}

/** Formats the Markdown table. The worst ratio to a baseline is first, and rows without one are last. */
export function formatTable(results: readonly Result[], otherName: string | null): string {
  const heads = ['Operation', 'Through', 'Input', 'ms', 'Baseline, ms', 'Times the baseline'];
  if (otherName !== null) heads.push(`${otherName}, ms`, `Times ${otherName}`);
  const rank = ({ ms, baselineMs }: Result): number =>
    baselineMs.length === 0 ? 0 : median(ratiosOf(ms, baselineMs));
  const rows = results.toSorted((a, b) => rank(b) - rank(a)).map(cellsOf);
  return [heads, heads.map(() => '---'), ...rows]
    .map((cells) => `| ${cells.slice(0, heads.length).join(' | ')} |`)
    .join('\n');
}

function cellsOf({ operation, via, input, baseline, isElapsed, ms, baselineMs, otherMs }: Result): string[] {
  return [
    isElapsed ? `${operation} (elapsed)` : operation,
    via,
    input,
    format(median(ms), 3),
    baseline === null
      ? 'none'
      : `${baseline}, ${baselineMs.length === 0 ? 'not installed' : format(median(baselineMs), 3)}`,
    formatRatios(ratiosOf(ms, baselineMs)),
    format(median(otherMs), 3),
    formatRatios(ratiosOf(ms, otherMs)),
  ];
}

/** A ratio compares two figures of one round, so a drift in the machine's speed cancels out. */
function ratiosOf(own: readonly number[], theirs: readonly number[]): number[] {
  return theirs.map((ms, round) => (own[round] as number) / ms);
}

function formatRatios(ratios: readonly number[]): string {
  if (ratios.length === 0) return '';
  const range = ` (${format(Math.min(...ratios), 2)} to ${format(Math.max(...ratios), 2)})`;
  return format(median(ratios), 2) + (ratios.length > 1 ? range : '');
}

function format(value: number, digits: number): string {
  return value.toLocaleString('en', { maximumSignificantDigits: digits });
}
