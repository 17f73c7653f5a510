import { expect, it, vi } from 'vitest';
import { copyFolder } from '../../../src/storage/offline/folder-tree.ts';
import { buildStaged } from '../../../src/storage/offline/staging.ts';
import { MemoryDisk } from '../disk/memory-disk.ts';

it('a discarded result is removed durably, so that a power loss leaves nothing in the way of the next attempt', async () => {
  const disk = new MemoryDisk();
  await disk.makeDirectory('/parent');
  const [remove, sync] = [vi.spyOn(disk, 'removeDirectory'), vi.spyOn(disk, 'syncDirectory')];
  await buildStaged(disk, '/parent/out', async () => ({ value: null, publish: false }));
  expect(await disk.list('/parent')).toEqual([]);
  expect(sync).toHaveBeenLastCalledWith('/parent');
  expect(sync.mock.invocationCallOrder.at(-1)).toBeGreaterThan(Math.max(...remove.mock.invocationCallOrder));
});

it('an aborted copy stops within a large file', async () => {
  const disk = new MemoryDisk();
  await disk.makeDirectory('/from');
  disk.files.set('/from/large', Buffer.alloc(3 * 2 ** 20));
  const controller = new AbortController();
  const open = disk.open.bind(disk);
  disk.open = async (path, options) => {
    const file = await open(path, options);
    return { ...file, append: (data) => file.append(data).then(() => controller.abort(new Error('enough'))) };
  };
  const copying = copyFolder(disk, { from: '/from', to: '/to' }, { signal: controller.signal });
  await expect(copying).rejects.toThrow('enough');
  expect(disk.files.get('/to/large')?.length).toBe(2 ** 20);
});
