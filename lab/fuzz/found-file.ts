import { toYaml } from './candidate.ts';
import type { Shrunk } from './shrink.ts';

/** How many of the seeds 1 to `seeds` make the scenario fail. */
export interface Repeats {
  readonly failed: number;
  readonly seeds: number;
}

const LINE = 110;

export interface FoundFile {
  readonly name: string;
  /** The path of the scenario JSON schema, relative to the file. */
  readonly schema: string;
  /** Null if the failure rate was not measured. */
  readonly repeats: Repeats | null;
}

/**
 * Returns the text of a scenario file for a counterexample. Its header comment describes the violation and
 * how to reproduce it.
 */
export function foundFile({ candidate, violation }: Shrunk, { name, schema, repeats }: FoundFile): string {
  const { document, seed } = candidate;
  const about = [
    `# yaml-language-server: $schema=${schema.replaceAll('\\', '/')}`,
    '#',
    ...wrapped(`Counterexample found and shrunk by \`kontiki fuzz\`. Failed checker: ${violation.checker}.`),
    ...wrapped(violation.sentence.split('\n')[0] ?? ''),
    `# To reproduce: \`kontiki run <this file> --seed ${seed}\`${repeats === null ? '' : `; fails with ${repeats.failed} of seeds 1 to ${repeats.seeds}`}`,
  ];
  return `${about.join('\n')}\n${toYaml({ ...document, name })}`;
}

/** Wraps `text` into YAML comment lines. */
function wrapped(text: string): string[] {
  const lines: string[] = [];
  let line = '#';
  for (const word of text.split(/\s+/)) {
    if (line.length + word.length >= LINE) {
      lines.push(line);
      line = '#';
    }
    line += ` ${word}`;
  }
  return [...lines, line];
}
