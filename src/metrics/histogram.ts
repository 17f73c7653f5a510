/**
 * The inclusive upper bounds of the buckets of every histogram, in seconds. One more, unbounded bucket
 * follows the last. The bounds range from the sync time of a fast disk to the longest time that a caller is
 * likely to wait.
 */
export const bucketBounds: readonly number[] = [
  0.0001, 0.00025, 0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10,
];

/** A plain-data snapshot of a histogram. */
export interface HistogramValue {
  readonly count: number;
  /** The sum of all observations, in seconds. */
  readonly sum: number;
  /** The cumulative buckets: each counts all observations of at most `le` seconds. */
  readonly buckets: readonly { readonly le: number; readonly count: number }[];
}

/** A histogram of durations. Recording an observation allocates no memory. */
export class Histogram {
  readonly #counts: number[] = [...bucketBounds.map(() => 0), 0];
  #sum = 0;

  /**
   * Records a duration in milliseconds, `times` times. A negative duration, caused by a clock going
   * backwards, counts as zero.
   */
  observe(durationMs: number, times = 1): void {
    const seconds = durationMs > 0 ? durationMs / 1000 : 0;
    let bucket = 0;
    while (seconds > (bucketBounds[bucket] ?? Number.POSITIVE_INFINITY)) bucket += 1;
    this.#counts[bucket] = (this.#counts[bucket] ?? 0) + times;
    this.#sum += seconds * times;
  }

  value(): HistogramValue {
    let count = 0;
    const buckets = bucketBounds.map((le, bucket) => {
      count += this.#counts[bucket] ?? 0;
      return { le, count };
    });
    return { count: count + (this.#counts[bucketBounds.length] ?? 0), sum: this.#sum, buckets };
  }
}

/** Merges two histogram snapshots into one that contains the observations of both. */
export function sumOf(one: HistogramValue, other: HistogramValue): HistogramValue {
  return {
    count: one.count + other.count,
    sum: one.sum + other.sum,
    buckets: one.buckets.map(({ le, count }, bucket) => ({
      le,
      count: count + (other.buckets[bucket]?.count ?? 0),
    })),
  };
}

/** Returns the observations that a histogram recorded between the snapshots `before` and `now`. */
export function histogramDelta(now: HistogramValue, before: HistogramValue): HistogramValue {
  return {
    count: now.count - before.count,
    sum: now.sum - before.sum,
    buckets: now.buckets.map(({ le, count }, bucket) => ({
      le,
      count: count - (before.buckets[bucket]?.count ?? 0),
    })),
  };
}
