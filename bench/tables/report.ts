import { median } from '../support/percentile.ts';
import { row } from '../support/table.ts';
import type { Figures } from './turns.ts';

/** The figures of each system, by the name of the load. */
export type Trial = Record<string, readonly Figures[]>;

const CELL_WIDTH = 26;

export function printCells(name: string, cells: readonly string[]): void {
  row(name, ...cells.map((cell) => cell.padStart(CELL_WIDTH)));
}

/** Returns one figure of each system, as the median and the range of the trials. */
export function cellsOf(trials: readonly Trial[], load: string, figure: keyof Figures): string[] {
  const format = (value: number): string => value.toLocaleString('en', { maximumSignificantDigits: 3 });
  return columnsOf(trials, load, (one) => one[figure]).map((values) => spreadOf(values, format));
}

/** Prints one figure of each system, and below it the first system's figure divided by that of each other in the same trial. */
export function printBesideFirst(
  name: string,
  trials: readonly Trial[],
  load: string,
  figure: keyof Figures,
): void {
  const [, ...ratios] = columnsOf(trials, load, (one, first) => first[figure] / one[figure]);
  printCells(name, cellsOf(trials, load, figure));
  printCells('', ['', ...ratios.map((values) => spreadOf(values, (ratio) => ratio.toFixed(2)))]);
}

function columnsOf(
  trials: readonly Trial[],
  load: string,
  read: (one: Figures, first: Figures) => number,
): number[][] {
  const rows = trials.map((trial) => trial[load] ?? []);
  return (rows[0] ?? []).map((_, at) => rows.map((all) => read(all[at] as Figures, all[0] as Figures)));
}

function spreadOf(values: readonly number[], format: (value: number) => string): string {
  return `${format(median(values))} (${format(Math.min(...values))} to ${format(Math.max(...values))})`;
}
