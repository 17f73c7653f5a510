import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseSync } from 'rolldown/utils';
import { insertionsOf, type Probe, withProbes } from '../../lab/kontiki-tests/fuzz/probes.ts';
import type { Mutant } from '../../lab/kontiki-tests/zoo/mutant.ts';
import { linesWith, quotationProblem } from '../../lab/kontiki-tests/zoo/quotation.ts';

/** Returns a message for each quotation of a mutant or situation that does not fit the compiled files in `build`. */
export function staleQuotations(
  build: string,
  mutants: readonly Mutant[],
  probes: readonly Probe[],
): string[] {
  const check = (subject: string, file: string, problemIn: (code: string) => string | null): string[] => {
    const path = join(build, file);
    if (!existsSync(path)) return [`${subject}: ${file} does not exist`];
    const problem = problemIn(readFileSync(path, 'utf8'));
    return problem === null ? [] : [`${subject}: in ${file}, its text ${problem}`];
  };
  return [
    ...mutants.flatMap(({ name, file, edits }) =>
      edits.flatMap(({ find }) => check(`mutant ${name}`, file, (code) => quotationProblem(find, code))),
    ),
    ...probes.flatMap((probe) =>
      check(
        `situation "${probe.situation}"`,
        probe.file,
        (code) => quotationProblem(probe.at, code) ?? placementProblem(probe, code),
      ),
    ),
  ];
}

/** Explains why no probe can be inserted at a text that occurs once, or returns null if one can. */
function placementProblem(probe: Probe, code: string): string | null {
  const [at = 0] = linesWith(probe.at, code);
  const place = `\n  line ${at + 1}: ${code.split('\n')[at]?.trim()}`;
  if (insertionsOf(code, [probe]).length === 0) return `does not mark one statement${place}`;
  const [error] = parseSync('probed.js', withProbes(code, [probe])).errors;
  return error === undefined ? null : `gets a probe with a syntax error: ${error.message}${place}`;
}
