import { execFileSync } from 'node:child_process';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { it } from 'vitest';
import { runPrograms } from '../support/doc-programs.ts';
import { releaseFolder } from './libraries.ts';

// Users have copied the tests of the guide and the shipped scenarios, so those of 0.10.0 must pass on this build unchanged.

const root = join(import.meta.dirname, '..', '..');

it.for([
  'README.md',
  'docs/guide/testing.md',
  'docs/guide/testing-an-application.md',
  'docs/guide/hand-written.md',
  'docs/guide/replayed-commands.md',
  'docs/guide/upgrades.md',
])('the programs and tests in %s of 0.10.0 do what they show', async (page, context) => {
  await runPrograms(page, await releaseFolder('0.10.0', context));
});

it('each scenario file of 0.10.0 passes, unless it still ships unchanged and so runs in the gate', async (context) => {
  const folder = await releaseFolder('0.10.0', context);
  const textIn = (base: string, name: string): string | null =>
    existsSync(join(base, 'scenarios', name)) ? readFileSync(join(base, 'scenarios', name), 'utf8') : null;
  for (const name of readdirSync(join(folder, 'scenarios')).filter((one) => one.endsWith('.yaml')))
    if (textIn(folder, name) !== textIn(root, name))
      execFileSync(process.execPath, [
        join(root, 'dist/cli/main.js'),
        'run',
        join(folder, 'scenarios', name),
      ]);
});
