export interface Latency {
  readonly medianMs: number;
  readonly p99Ms: number;
}

/** Builds keep logs of different lengths, so smaller changes of a median are common, and say little. */
const MEDIAN_MARGIN = { factor: 2, minMs: 1000 };

export function latencyOf(latenciesMs: readonly number[]): Latency | null {
  if (latenciesMs.length === 0) return null;
  const sorted = latenciesMs.toSorted((one, other) => one - other);
  const quantile = (share: number): number => Math.round(sorted[Math.floor(share * sorted.length)] as number);
  return { medianMs: quantile(0.5), p99Ms: quantile(0.99) };
}

export function isClearlySlower(ours: Latency, { medianMs }: Latency): boolean {
  return ours.medianMs > Math.max(MEDIAN_MARGIN.factor * medianMs, medianMs + MEDIAN_MARGIN.minMs);
}
