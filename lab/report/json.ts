import type { RunResult } from '../world/results/run-result.ts';

/** The version of the JSON format. Increment it when a reader of the old format would misread the new one. */
const FORMAT_VERSION = 1;

/**
 * Formats results as JSON: `{ version, results }`. Wall time is omitted, so that two runs with the same seed
 * give identical bytes on any machine.
 */
export function formatResultsJson(results: readonly RunResult[]): string {
  const withoutWallTime = results.map(({ wallMs: _, ...result }) => result);
  return `${JSON.stringify({ version: FORMAT_VERSION, results: withoutWallTime }, null, 2)}\n`;
}
