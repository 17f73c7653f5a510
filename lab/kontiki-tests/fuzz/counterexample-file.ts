import { eventsAtMost } from '../../worlds/world/expectations.ts';
import { toYaml } from './candidate.ts';
import { EVENTS_PER_RUN_MAX } from './run-candidate.ts';
import type { Shrunk } from './shrink.ts';

/** How often a scenario fails: it was run with the seeds 1 to `seeds`, and `failed` of those runs failed. */
export interface FailureRate {
  readonly failed: number;
  readonly seeds: number;
}

const LINE_WIDTH = 110;

export interface CounterexampleFileOptions {
  readonly name: string;
  /** The path of the JSON Schema for scenarios, relative to the scenario file being written. */
  readonly schema: string;
  /**
   * How often the saved scenario fails when it is run with a range of seeds, or null if that was not
   * measured.
   */
  readonly failureRate: FailureRate | null;
}

/**
 * Returns the text of a scenario file for a counterexample. Its header comment describes the violation and
 * how to reproduce it.
 */
export function counterexampleFile(
  { candidate, violation }: Omit<Shrunk, 'runs'>,
  { name, schema, failureRate }: CounterexampleFileOptions,
): string {
  const { document, seed } = candidate;
  const header = [
    `# yaml-language-server: $schema=${schema.replaceAll('\\', '/')}`,
    '#',
    ...commentLines(
      `Counterexample found and shrunk by \`kontiki fuzz\`. Failed checker: ${violation.checker}.`,
    ),
    ...commentLines(violation.message.split('\n')[0] ?? ''),
    `# To reproduce: \`kontiki run <this file> --seed ${seed}\`${failureRate === null ? '' : `; fails with ${failureRate.failed} of seeds 1 to ${failureRate.seeds}`}`,
  ];
  // Without the fuzzer's step budget, the saved scenario would hang instead of failing.
  const budget = violation.checker === eventsAtMost ? { [eventsAtMost]: EVENTS_PER_RUN_MAX } : {};
  return `${header.join('\n')}\n${toYaml({ ...document, name, expect: { ...budget, ...document.expect } })}`;
}

/** Wraps `text` into YAML comment lines. */
function commentLines(text: string): string[] {
  const lines: string[] = [];
  let line = '#';
  for (const word of text.split(/\s+/)) {
    if (line.length + word.length >= LINE_WIDTH) {
      lines.push(line);
      line = '#';
    }
    line += ` ${word}`;
  }
  return [...lines, line];
}
