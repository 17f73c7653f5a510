import { expect, it } from 'vitest';
import { commandEntry, firstWrite } from '../../support/entries.ts';
import { MemoryDisk, storageOn } from './memory-disk.ts';

const turns = async (count: number): Promise<void> => {
  for (let turn = 0; turn < count; turn += 1) await new Promise(setImmediate);
};

/** Opens a storage in which the only block of each log has a segment to itself. */
async function withThreeLogs(disk: MemoryDisk) {
  const instance = await storageOn(disk, { segmentBytes: 512 }).open({ id: 'n1' });
  for (const group of ['a', 'b', 'c']) {
    const log = await instance.openLog(group);
    await log.write(firstWrite(1, [commandEntry(1, 1, Buffer.alloc(600, group))]));
  }
  return instance;
}

it("a deleted log's blocks leave the disk, and closing waits until its metadata is erased too", async () => {
  const disk = new MemoryDisk();
  const instance = await withThreeLogs(disk);
  const syncDirectory = disk.syncDirectory.bind(disk);
  // The erasure of the first log takes long, so that the second has to queue.
  let delay = 50;
  disk.syncDirectory = async (path) => {
    if (path === '/data') {
      const count = delay;
      delay = 0;
      await turns(count);
    }
    await syncDirectory(path);
  };
  const erased: string[] = [];
  for (const group of ['a', 'b']) await instance.deleteLog?.(group, () => erased.push(group));
  expect([...disk.files.values()].some((bytes) => bytes.includes('a'.repeat(600)))).toBe(false);
  expect(erased).toEqual([]);
  await instance.close();
  expect(erased).toEqual(['a', 'b']);
});

it('closing a log that is not open does nothing', async () => {
  const instance = await withThreeLogs(new MemoryDisk());
  await expect(instance.closeLog?.('d')).resolves.toBeUndefined();
  await instance.close();
});
