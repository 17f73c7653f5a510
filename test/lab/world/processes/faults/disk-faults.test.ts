import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { DiskFaults } from '../../../../../lab/worlds/world/processes/faults/disk-faults.ts';
import { SimulatedRandom } from '../../../../../lab/worlds/world/simulated/engine/random.ts';
import { nodeDisk } from '../../../../../src/platform/files/node-disk.ts';
import { temporaryFolder } from '../../../../support/folders.ts';

async function machine() {
  const directory = temporaryFolder();
  const random = SimulatedRandom.fromSeed(1);
  const latency = { fromMs: 0, toMs: 0 };
  const faults = new DiskFaults({ directory, random, latency });
  const wrapped = faults.wrap(nodeDisk());
  const file = await wrapped.open(join(directory, 'log'), { create: true });
  onTestFinished(() => file.close());
  return { directory, faults, wrapped, file };
}

it('a failing disk fails the requested number of operations, and reports each failure', async () => {
  const { faults, file } = await machine();
  let failures = 0;
  faults.failNext('sync', 2, () => {
    failures += 1;
  });
  await file.append(new Uint8Array(3));
  for (const _ of [1, 2]) await expect(file.sync()).rejects.toMatchObject({ code: 'EIO' });
  await file.sync();
  expect([failures, await file.size()]).toEqual([2, 3]);
});

it('a write that a slow disk delays by an hour completes soon after the fault has ended', async () => {
  const { faults, file } = await machine();
  const heal = faults.slow({ fromMs: 3_600_000, toMs: 3_600_000 });
  const written = file.append(new Uint8Array(3));
  heal();
  await written;
  expect(await file.size()).toBe(3);
});

it('a hung disk completes no write until the hang ends', async () => {
  const { faults, file } = await machine();
  const resume = faults.hang();
  let isDone = false;
  const written = file.append(new Uint8Array(3)).then(() => {
    isDone = true;
  });
  await new Promise((resolve) => setTimeout(resolve, 20));
  expect(isDone).toBe(false);
  resume();
  await written;
  expect(await file.size()).toBe(3);
});

it('a full disk accepts writes up to its capacity, and reports its free space', async () => {
  const { directory, faults, wrapped, file } = await machine();
  await file.append(new Uint8Array(10));
  let failures = 0;
  const end = faults.fill(15, () => {
    failures += 1;
  });
  expect(await wrapped.space(directory)).toEqual({ totalBytes: 15, freeBytes: 5 });
  await expect(file.append(new Uint8Array(6))).rejects.toMatchObject({ code: 'ENOSPC' });
  expect(failures).toBe(1);
  await file.append(new Uint8Array(5));
  await file.write(0, new Uint8Array(15));
  end();
  await file.append(new Uint8Array(6));
  expect(await file.size()).toBe(21);
});
