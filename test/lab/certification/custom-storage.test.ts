import { memoryStorage } from 'kontiki/storage';
import { describe, expect, it } from 'vitest';
import { certify, formatCertification, type StorageFactory } from '../../../lab/index.ts';
import { StorageRefused } from '../../../src/storage/index.ts';
import { wholeFileStorage } from './whole-file-storage.ts';

const failureOf = async (factory: StorageFactory, crashStates = 1_000) => {
  const result = await certify(factory, { crashStates, damagedStates: 1_000 });
  return { failure: result.failure, inVain: result.damages.inVain, report: formatCertification(result) };
};

describe('certification of a third-party storage', () => {
  it('passes if the storage is correct', async () => {
    const { failure, report } = await failureOf(wholeFileStorage);
    expect(failure, report).toBeNull();
  });

  it('fails if the storage never syncs', async () => {
    const { failure } = await failureOf(({ disk, random }) => {
      const open: typeof disk.open = async (...request) => ({
        ...(await disk.open(...request)),
        sync: async () => {},
      });
      return wholeFileStorage({ random, disk: { ...disk, open } });
    });
    expect(failure).toMatchObject({ workload: 'open', struck: expect.stringContaining('power loss') });
  });

  it('fails if the storage does not notice that its state file is missing', async () => {
    const { failure } = await failureOf(({ disk, random }) => {
      const list: typeof disk.list = async (path) =>
        (await disk.list(path)).filter((name) => name !== 'used' || path !== '/data');
      return wholeFileStorage({ random, disk: { ...disk, list } });
    });
    expect(failure).toMatchObject({
      workload: 'open, append',
      struck: expect.stringContaining('/data/state is missing'),
      expected: expect.stringContaining('incarnation'),
    });
  });

  it('reports a storage that refuses to open because of damage in a file that it does not need', async () => {
    const careful: StorageFactory = (platform) => ({
      open: async (request) => {
        const instance = await wholeFileStorage(platform).open(request);
        const spare = await platform.disk.open('/data/spare', { create: true });
        const found = Buffer.from(await spare.read(0, 5)).toString();
        if (found !== '' && found !== 'spare') throw new StorageRefused('damaged', `the spare says ${found}`);
        await spare.write(0, Buffer.from('spare'));
        return instance;
      },
    });
    // Skip the crash states, because power loss can tear the spare file and make this storage refuse to open.
    const { failure, inVain, report } = await failureOf(careful, 0);
    expect(failure).toBeNull();
    expect(Object.keys(inVain)).toEqual(['/data/spare']);
    expect(report).toMatch(/unnecessary damage reports for \/data\/spare: \d+/);
  });

  it('fails if the storage hangs', async () => {
    const { failure } = await failureOf(({ disk, random }) => {
      const storage = wholeFileStorage({ random, disk });
      return { open: (request) => storage.open(request).then(() => new Promise(() => {})) };
    });
    expect(failure).toMatchObject({ workload: 'open', found: expect.stringContaining('does not respond') });
  });
});

it('a storage that does not use the simulated disk fails at once, and learns why', async () => {
  const storage = memoryStorage();
  expect(await certify(() => storage)).toMatchObject({
    workloads: 1,
    failure: { found: 'the storage does not use the simulated disk, so it cannot be certified' },
  });
});
