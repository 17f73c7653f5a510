import { execFileSync } from 'node:child_process';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { expect, it } from 'vitest';

const file = fileURLToPath(new URL('golden.json', import.meta.url));

function run(snapshots: string[] = []) {
  const program = fileURLToPath(new URL('golden-program.mjs', import.meta.url));
  const options = { encoding: 'utf8' } as const;
  return JSON.parse(execFileSync(process.execPath, [program, ...snapshots], options));
}

it('format 1 keeps its calls, refusals, snapshots and digests', () => {
  if (process.env.MAKE_GOLDEN && !existsSync(file))
    writeFileSync(file, `${JSON.stringify(run(), null, 2)}\n`);
  const golden = JSON.parse(readFileSync(file, 'utf8'));
  const states = golden.filter(({ snapshot }) => snapshot !== undefined);
  const found = run(states.map(({ snapshot }) => snapshot));
  expect(found).toEqual([...golden, ...states.map(({ digest }) => ({ restored: digest }))]);
});
