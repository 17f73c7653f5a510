import type { LoadSettings, Measured } from './load.ts';
import { median } from './percentile.ts';

export type Figures = Omit<Measured, 'kind'>;

/** A cluster that runs, and its callers. */
export interface Contender {
  measure(load: LoadSettings): Promise<Figures>;
  close(): Promise<void>;
}

/** What a peer's program prints of each load on a line: calls per second, median and 99th percentile in milliseconds. */
export function parseFigures(printed: string): Figures[] {
  return printed.trim().split('\n').map(figuresOf);
}

export function figuresOf(line: string): Figures {
  const [perSecond = Number.NaN, p50Ms = Number.NaN, p99Ms = Number.NaN] = line.split(' ').map(Number);
  return { perSecond, p50Ms, p99Ms };
}

/** Of the load at `place` in each round. */
export function medianOf(rounds: readonly (readonly Figures[])[], place: number): Figures {
  const middle = (of: (figures: Figures) => number): number =>
    median(rounds.flatMap((figures) => figures[place] ?? []).map(of));
  return {
    perSecond: middle(({ perSecond }) => perSecond),
    p50Ms: middle(({ p50Ms }) => p50Ms),
    p99Ms: middle(({ p99Ms }) => p99Ms),
  };
}

/** Two columns. */
export function told({ perSecond, p99Ms }: Figures): [perSecond: string, p99: string] {
  return [`${Math.round(perSecond).toLocaleString('en')}/s`, `${p99Ms.toFixed(2)} ms`];
}

export function ratio(figures: Figures, others: Figures): string {
  return (figures.perSecond / others.perSecond).toFixed(2);
}
