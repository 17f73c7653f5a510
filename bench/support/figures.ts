import type { Load, Measured } from './load.ts';

export type Figures = Omit<Measured, 'kind'>;

/** A running cluster under comparison, together with its load generator. */
export interface Contender {
  measure(load: Load): Promise<Figures>;
  close(): Promise<void>;
}

/** Formats the throughput and the p99 latency as two table columns. */
export function formatFigures({ perSecond, p99Ms }: Figures): [perSecond: string, p99: string] {
  return [`${Math.round(perSecond).toLocaleString('en')}/s`, `${p99Ms.toFixed(2)} ms`];
}
