import { expect, it } from 'vitest';
import type { DiskFile } from '../../../../src/platform/disk.ts';
import { MemoryDisk } from '../memory-disk.ts';
import { block, bytesOf, open, text } from './one-shard.ts';

const SEGMENT = '000000000001.blocks';

/** Returns a disk with one committed block, on which the segment file has these methods from now on. */
async function diskWith(methods: (file: DiskFile) => Partial<DiskFile>): Promise<MemoryDisk> {
  const disk = new MemoryDisk();
  await (await open(disk)).backend.append([block('a', 1, text(300))]);
  const openFile = disk.open.bind(disk);
  disk.open = async (path, options) => {
    const file = await openFile(path, options);
    return path.endsWith(SEGMENT) ? { ...file, ...methods(file) } : file;
  };
  return disk;
}

it('the last commit of an earlier process is written again and synced before the log is used', async () => {
  const operations: string[] = [];
  const disk = await diskWith((file) => ({
    write: (offset, data) => file.write(offset, data).then(() => void operations.push('write')),
    sync: async () => void operations.push('sync'),
  }));
  await open(disk);
  expect(operations).toEqual(['write', 'sync']);
});

it('a segment file that cannot be closed fails the closing of its backend', async () => {
  const { backend } = await open(await diskWith(() => ({ close: () => Promise.reject(new Error('EIO')) })));
  await expect(backend.close()).rejects.toThrow('EIO');
});

it.each([
  [-1, 'torn'],
  [0, 'damaged'],
])('a corrupt header that ends its segment with %i bytes to spare counts as %s', async (spare, stray) => {
  const disk = await diskWith(() => ({}));
  const { header, bytes } = block('a', 2, text(300));
  const rest = Buffer.from(bytes.subarray(0, bytes.length - header.bodyLength + spare));
  rest.fill(0xff, 12);
  disk.files.set(`/s/${SEGMENT}`, Buffer.concat([bytesOf(disk, SEGMENT), rest]));
  expect((await open(disk)).scan.stray.all).toBe(stray);
});
