import { execFile } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';
import { temporaryFolder } from '../../support/folders.ts';

const writer = fileURLToPath(new URL('lone-writer.mjs', import.meta.url));
const WRITES = 150_000;

async function run(...args: readonly unknown[]) {
  // V8 runs major collections without pause once the old generation has no room left for the young one.
  const flags = ['--expose-gc', '--max-old-space-size=80', '--max-semi-space-size=2'];
  const { stdout } = await promisify(execFile)(process.execPath, [...flags, writer, ...args.map(String)]);
  return stdout
    .trim()
    .split('\n')
    .map((line) => JSON.parse(line));
}

test('a host with 64 groups takes lone writes with a flat heap, restarts in it, and bounds its index by snapshots', async () => {
  const directory = temporaryFolder();
  const reports = await run(directory, WRITES);
  expect(reports.at(-1)).toMatchObject({ total: WRITES, snapshots: 0 });
  // An index on the heap would grow by 25 MiB after the first 70% of the writes, which fill the caches.
  expect(reports.at(-1).heapMib - reports[13].heapMib).toBeLessThan(8);

  const restarted = (await run(directory, 2_000, 16_384)).at(-1);
  expect(restarted.total).toBe(WRITES + 2_000);
  expect(restarted.snapshots).toBeGreaterThan(0);
}, 180_000);
