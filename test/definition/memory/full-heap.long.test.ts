import { execFile } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { expect, it } from 'vitest';
import { endpointsOf } from '../../service/support.ts';
import { temporaryFolder } from '../../support/folders.ts';

/** The members get a process of their own, because the V8 flags of the tests enlarge the young generation of every worker. */
async function outputOf(filling: string): Promise<string> {
  const program = fileURLToPath(new URL('full-heap.mjs', import.meta.url));
  const words = [program, filling, temporaryFolder(), ...(await endpointsOf('a', 'b'))];
  return (await promisify(execFile)(process.execPath, words)).stdout;
}

it.each(['rows', 'delays', 'dates', 'records', 'keys'])(
  'members that are full of %s survive a snapshot, an election, a migration and a restart',
  async (filling) => expect(await outputOf(filling)).toBe('survived\n'),
  400_000,
);

it('members survive a timer that would enlarge their rows beyond the heap, also after a restart', async () => {
  expect(await outputOf('enlarging')).toBe('survived\n');
}, 400_000);
