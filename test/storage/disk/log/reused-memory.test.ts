import { expect, it } from 'vitest';
import type { DiskFile } from '../../../../src/platform/disk.ts';
import type { CommandEntry } from '../../../../src/raft/log/entry.ts';
import { nodeStoragePlatform } from '../../../../src/storage/disk/storage-platform.ts';
import { fileStorage } from '../../../../src/storage/index.ts';
import { MemoryDisk } from '../memory-disk.ts';

/** A disk that reads the bytes of a write only just before it resolves, and records their buffers. */
class LateDisk extends MemoryDisk {
  readonly buffers = new Set<ArrayBufferLike>();

  override async open(path: string, options: Parameters<MemoryDisk['open']>[1] = {}): Promise<DiskFile> {
    const file = await super.open(path, options);
    if (!path.endsWith('.blocks')) return file;
    return {
      ...file,
      write: async (offset, data) => {
        this.buffers.add(data.buffer);
        for (let turn = 0; turn < 3; turn += 1) await new Promise(setImmediate);
        await file.write(offset, data);
      },
    };
  }
}

/** Each of these entries fills a batch, so that the following ones are encoded while it is written. */
const entriesFrom = (first: number): CommandEntry[] =>
  Array.from({ length: 8 }, (_, at) => {
    const index = first + at;
    return { kind: 'command', index, term: 1, payload: Buffer.alloc(300 * 1024, index) };
  });

it('batches that are encoded ahead of time reuse buffers that no write and no reader still uses', async () => {
  const disk = new LateDisk();
  const storage = fileStorage({ directory: '/data', platform: { ...nodeStoragePlatform(), disk } });
  const instance = await storage.open({ id: 'n1' });
  const log = await instance.openLog('a');
  const hardState = { term: 1, votedFor: null };
  await log.write({ writeId: { boot: 1, sequence: 1 }, hardState, entries: [] });
  // Submit one entry per turn, so that some are encoded in the middle of a disk write.
  const write = async (entries: readonly CommandEntry[]): Promise<void> => {
    const writes: Promise<void>[] = [];
    for (const entry of entries) {
      writes.push(log.write({ writeId: { boot: 1, sequence: 1 + entry.index }, entries: [entry] }));
      await new Promise(setImmediate);
    }
    await Promise.all(writes);
  };
  const bytesMax = 2 ** 30;

  await write(entriesFrom(1));
  const kept = await log.read({ from: 1, to: 8, bytesMax });
  disk.buffers.clear();
  await write(entriesFrom(9));
  expect(disk.buffers.size).toBe(3);

  const read = [...kept, ...(await log.read({ from: 9, to: 16, bytesMax }))] as CommandEntry[];
  const differences = [...entriesFrom(1), ...entriesFrom(9)].map(({ payload }, at) =>
    Buffer.compare(payload, read[at]?.payload ?? new Uint8Array(0)),
  );
  expect(differences).toEqual(new Array(16).fill(0));
  await instance.close();
});
