import { printResult } from './progress.ts';

/** Prints one row of a benchmark's result table. */
export function row(name: string, ...values: readonly string[]): void {
  printResult(`  ${name.padEnd(26)}${values.map((value) => value.padStart(12)).join('  ')}`);
}
