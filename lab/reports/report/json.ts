import type { RunResult } from '../../worlds/world/results/run-result.ts';
import { byScenario, omissionsOf } from './omissions.ts';

/** The version of the JSON format. Increment it when a reader of the old format would misread the new one. */
const FORMAT_VERSION = 1;

/**
 * Formats results as JSON: `{ version, results }`. Wall time is omitted, so that two runs with the same seed
 * give identical bytes on any machine. `omissions` follows if no run of a scenario exercised one of its expectations
 * or faults.
 */
export function formatResultsJson(results: readonly RunResult[]): string {
  const withoutWallTime = results.map(({ wallMs: _, ...result }) => result);
  const omissions = byScenario(results)
    .map((runs) => ({
      scenario: runs[0].scenario,
      file: runs[0].file,
      variant: runs[0].variant,
      ...omissionsOf(runs),
    }))
    .filter(({ notChecked, withoutEffect }) => notChecked.length + withoutEffect.length > 0);
  const document = {
    version: FORMAT_VERSION,
    results: withoutWallTime,
    ...(omissions.length > 0 && { omissions }),
  };
  return `${JSON.stringify(document, null, 2)}\n`;
}
