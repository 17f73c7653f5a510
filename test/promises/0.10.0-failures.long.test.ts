import { execFile } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { promisify } from 'node:util';
import { beforeAll, describe, expect, it } from 'vitest';

// The failures that 0.10.0 printed repeat from their `replay` string, or from their seed if they have none. Most quote random
// values and dates, so they also show that each entry point has kept its streams and its clocks.

interface Failure {
  readonly repeat: { readonly replay: string } | { readonly seed: number };
  readonly error: string;
  readonly lines: readonly string[];
}

const folder = `${import.meta.dirname}/../fixtures/0.10.0/failures`;

/** Returns the headline, and the indented lines with the values, commands, calls and faults. A later release may add lines. */
const factsOf = ({ lines }: Failure): string[] =>
  lines.filter((line, at) => at === 0 || line.startsWith(' '));

describe.each(['under-faults', 'simulate', 'service-under-faults'])(
  'the failures of %s in 0.10.0',
  (name) => {
    const saved: Record<string, Failure> = JSON.parse(readFileSync(`${folder}/${name}.json`, 'utf8'));
    let repeated: Record<string, Failure>;

    beforeAll(async () => {
      repeated = JSON.parse(
        (await promisify(execFile)(process.execPath, [`${folder}/run.mjs`, name])).stdout,
      );
    });

    it.each(Object.entries(saved))('repeat: %s', (program, before) => {
      const now = repeated[program] as Failure;
      const facts = factsOf(before);
      expect(now.error, now.lines.join('\n')).toBe(before.error);
      expect(
        now.lines.filter((line) => facts.includes(line)),
        now.lines.join('\n'),
      ).toEqual(facts);
    });
  },
);
