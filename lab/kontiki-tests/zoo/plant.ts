import { cpSync, existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Mutant } from './mutant.ts';
import { quotationProblem } from './quotation.ts';

/**
 * Copies the build to the directory `into`, and applies the mutant's edits to the copy. The original build is
 * never modified, and production code needs no hooks for this.
 *
 * @throws Error if the text that an edit replaces does not occur exactly once. The code has then changed, and
 *   the mutant must be updated.
 */
export function plant({ name, file, edits }: Mutant, build: string, into: string): void {
  for (const part of ['src', 'lab', 'cli']) {
    if (!existsSync(join(build, part))) throw new Error(`there is no build in ${build}: run npm run build`);
    cpSync(join(build, part), join(into, part), {
      recursive: true,
      filter: (path) => !/\.(map|d\.ts)$/.test(path),
    });
  }
  const path = join(into, file);
  let code = readFileSync(path, 'utf8');
  for (const { find, plant } of edits) {
    const problem = quotationProblem(find, code);
    if (problem !== null) throw new Error(`mutant ${name} is out of date: in ${file}, its text ${problem}`);
    code = code.replace(find, () => plant);
  }
  writeFileSync(path, code);
}
