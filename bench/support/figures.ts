import type { LoadSettings, Measured } from './load.ts';
import { median } from './percentile.ts';

export type Figures = Omit<Measured, 'kind'>;

/** A running cluster under comparison, together with its load generator. */
export interface Contender {
  measure(load: LoadSettings): Promise<Figures>;
  close(): Promise<void>;
}

/**
 * Parses the output of another implementation's benchmark program. Each line describes one load: calls per
 * second, then p50 and p99 latency in milliseconds.
 */
export function parseFigures(printed: string): Figures[] {
  return printed.trim().split('\n').map(parseFiguresLine);
}

export function parseFiguresLine(line: string): Figures {
  const [perSecond = Number.NaN, p50Ms = Number.NaN, p99Ms = Number.NaN] = line.split(' ').map(Number);
  return { perSecond, p50Ms, p99Ms };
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

export function ratio(figures: Figures, others: Figures): string {
  return (figures.perSecond / others.perSecond).toFixed(2);
}
