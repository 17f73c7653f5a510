import { execFile } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { expect, it } from 'vitest';
import { temporaryFolder } from '../../support/folders.ts';

/** Runs each step in a new process, and returns how many tenants it found migrated. */
async function migratedAfter(replicate: string, steps: string[]): Promise<number[]> {
  const program = fileURLToPath(new URL('tenants.mjs', import.meta.url));
  const words = ['--max-old-space-size=128', program, temporaryFolder(), replicate];
  const counts: number[] = [];
  for (const step of steps)
    counts.push(Number((await promisify(execFile)(process.execPath, [...words, step])).stdout));
  return counts;
}

it.each(['writes', 'commands'])(
  'with replicate: %s, a host survives the migration of all its groups at once, and its replay',
  async (replicate) =>
    expect(await migratedAfter(replicate, ['fill', 'deploy', 'restart'])).toEqual([0, 8, 8]),
  300_000,
);

it('a trial that hangs does not keep the other groups of its host from migrating', async () => {
  expect(await migratedAfter('writes', ['fill', 'hang'])).toEqual([0, 7]);
}, 300_000);
