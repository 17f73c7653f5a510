import type { Load, Measured } from './load.ts';
import { median } from './percentile.ts';

export type Figures = Omit<Measured, 'kind'>;

/** A running cluster under comparison, together with its load generator. */
export interface Contender {
  measure(load: Load): Promise<Figures>;
  close(): Promise<void>;
}

/** Returns the medians, across all rounds, of the figures at index `position` of each round. */
export function medianOf(rounds: readonly (readonly Figures[])[], position: number): Figures {
  const middle = (of: (figures: Figures) => number): number =>
    median(rounds.flatMap((figures) => figures[position] ?? []).map(of));
  return {
    perSecond: middle(({ perSecond }) => perSecond),
    p50Ms: middle(({ p50Ms }) => p50Ms),
    p99Ms: middle(({ p99Ms }) => p99Ms),
  };
}

/** Formats the throughput and the p99 latency as two table columns. */
export function formatFigures({ perSecond, p99Ms }: Figures): [perSecond: string, p99: string] {
  return [`${Math.round(perSecond).toLocaleString('en')}/s`, `${p99Ms.toFixed(2)} ms`];
}
