import type { Operation } from '../../../worlds/workload/history.ts';

/**
 * The number of acknowledged operations with each latency, in milliseconds. A latency keeps three significant digits and
 * no fraction of a microsecond, so a histogram has at most some thousand entries, however many runs it pools.
 */
export type LatencyHistogram = Map<number, number>;

export function histogramOf(operations: readonly Operation[]): LatencyHistogram {
  const histogram: LatencyHistogram = new Map();
  for (const { calledAtMs, outcome } of operations) {
    if (outcome?.kind !== 'ok') continue;
    const ms = Number((Math.round((outcome.atMs - calledAtMs) * 1000) / 1000).toPrecision(3));
    histogram.set(ms, (histogram.get(ms) ?? 0) + 1);
  }
  return histogram;
}

export function addTo(pooled: LatencyHistogram, histogram: LatencyHistogram): void {
  for (const [ms, count] of histogram) pooled.set(ms, (pooled.get(ms) ?? 0) + count);
}

/**
 * Returns the smallest value that `percent` of the counted values do not exceed. Returns null if there are too few for any
 * to lie beyond it, because the percentile would then be only another name for the maximum.
 */
export function percentileOf(
  counted: Iterable<readonly [value: number, count: number]>,
  percent: number,
): number | null {
  const sorted = [...counted].sort(([a], [b]) => a - b);
  const total = sorted.reduce((sum, [, count]) => sum + count, 0);
  let left = Math.ceil((total * percent) / 100);
  if (left === total) return null;
  for (const [value, count] of sorted) {
    left -= count;
    if (left <= 0) return value;
  }
  return null;
}
