import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { statfsSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { spaceOf } from '../../src/platform/files/free-space.ts';
import { TEMPORARY_DIRECTORY } from '../../src/platform/system/node-parent.ts';
import { temporaryFolder } from '../support/folders.ts';

/** Runs work that must leave a tenth of the true free space, and never ends, on a file system with other counts. */
const PROGRAM = `
  import fs from 'node:fs';
  import { syncBuiltinESMExports } from 'node:module';
  const [module, counts, freeBytes] = process.argv.slice(1);
  const { statfsSync } = fs;
  fs.statfsSync = (path) => ({ ...statfsSync(path), ...JSON.parse(counts) });
  syncBuiltinESMExports();
  const parent = (await import(module)).nodeParent();
  // The writer creates its directory only now.
  fs.mkdirSync(process.env.${TEMPORARY_DIRECTORY});
  const limits = { timeMs: 200, memoryBytes: 1e9, freeBytes: Number(freeBytes) };
  parent.limited(limits, () => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0));`;

it.each([
  { name: 'as large as the preferred size of a write', counts: {}, exceeded: 't' },
  { name: 'much smaller than that size', counts: { frsize: 1 }, exceeded: 'f' },
])('the watchdog counts the free space in blocks that are $name', async ({ counts, exceeded }) => {
  const folder = temporaryFolder();
  const module = new URL('../../dist/src/platform/system/node-parent.js', import.meta.url).href;
  const words = [module, JSON.stringify(counts), String(spaceOf(statfsSync(folder)).freeBytes / 10)];
  const child = spawn(process.execPath, ['--input-type=module', '-e', PROGRAM, ...words], {
    stdio: ['ignore', 'ignore', 'inherit', 'overlapped', 'overlapped', 'overlapped'],
    env: { ...process.env, [TEMPORARY_DIRECTORY]: join(folder, 'sql') },
  });
  let marks = '';
  child.stdio[5].on('data', (data) => {
    marks += data;
  });
  await once(child, 'close');
  expect(marks.replaceAll('.', '')).toBe(exceeded);
});
