import { describe, expect, it } from 'vitest';
import type { Disk, DiskFile } from '../../../../src/platform/disk.ts';
import { SnapshotFiles } from '../../../../src/storage/disk/snapshots/snapshot-files.ts';
import { MemoryDisk } from '../memory-disk.ts';

const MIB = 1024 * 1024;
const HEAD_BYTES = 64 * 1024;
const configuration = { id: '1.1', voters: [], outgoing: [], learners: [], retired: [] };

/** A disk that stores only the first bytes of each file, treats the rest as zeros, and counts operations. */
class CountingDisk {
  readonly #names = new MemoryDisk();
  readonly #sizes = new Map<string, number>();
  longestRead = 0;
  writes = 0;
  syncs = 0;
  unsynced = 0;
  maxUnsynced = 0;

  asDisk(): Disk {
    const names = this.#names;
    return {
      open: async (path, options) => this.#file(path, await names.open(path, options)),
      list: (directory) => names.list(directory),
      makeDirectory: (directory) => names.makeDirectory(directory),
      rename: async (from, to) => {
        await names.rename(from, to);
        this.#sizes.set(to, this.#sizes.get(from) ?? 0);
      },
      remove: (path) => names.remove(path),
      removeDirectory: (directory) => names.removeDirectory(directory),
      syncDirectory: (directory) => names.syncDirectory(directory),
      space: () => names.space(),
      lock: (directory) => names.lock(directory),
    };
  }

  #file(path: string, head: DiskFile): DiskFile {
    const size = (): number => this.#sizes.get(path) ?? 0;
    const write = async (offset: number, data: Uint8Array): Promise<void> => {
      this.writes += 1;
      this.unsynced += data.length;
      this.maxUnsynced = Math.max(this.maxUnsynced, this.unsynced);
      this.#sizes.set(path, Math.max(size(), offset + data.length));
      if (offset < HEAD_BYTES) await head.write(offset, data);
      else if (!Buffer.alloc(data.length).equals(data)) throw new Error('the content must be all zeros');
    };
    return {
      size: async () => size(),
      read: async (offset, length) => {
        this.longestRead = Math.max(this.longestRead, length);
        const bytes = Buffer.alloc(Math.max(0, Math.min(length, size() - offset)));
        if (offset < HEAD_BYTES) bytes.set((await head.read(offset, length)).subarray(0, bytes.length));
        return bytes;
      },
      append: (data) => write(size(), data),
      write,
      truncate: (length) => head.truncate(length),
      sync: async () => {
        this.syncs += 1;
        this.unsynced = 0;
        await head.sync();
      },
      close: () => head.close(),
    };
  }
}

describe('a snapshot of many chunks', () => {
  it('is written, verified and read in bounded pieces, with periodic syncs', async () => {
    const disk = new CountingDisk();
    const asDisk = disk.asDisk();
    const directory = '/data/snapshots-a';
    const open = (): SnapshotFiles => new SnapshotFiles(asDisk, { directory, seed: 7, failure: () => null });
    const chunk = Buffer.alloc(256 * 1024);
    const chunks = (96 * MIB) / chunk.length;
    let chunksPulled = 0;
    let maxBuffered = 0;
    function* content(): Generator<Uint8Array> {
      for (; chunksPulled < chunks; chunksPulled += 1) {
        maxBuffered = Math.max(maxBuffered, chunksPulled - disk.writes + 1);
        yield chunk;
      }
    }
    const meta = await open().write({ index: 5, term: 1, configuration }, content());
    expect([chunksPulled, meta.size]).toEqual([chunks, 96 * MIB]);
    // Only the chunk just pulled is in memory; all earlier ones have been written.
    expect(maxBuffered).toBe(1);
    expect(disk.longestRead).toBeLessThanOrEqual(MIB);
    // One sync of gigabytes would delay the log's syncs.
    expect(disk.maxUnsynced).toBeLessThanOrEqual(33 * MIB);
    expect(disk.syncs).toBe(4);

    const reopened = open();
    expect(await reopened.latest()).toEqual(meta);
    expect(disk.longestRead).toBeLessThanOrEqual(MIB);
    expect(await reopened.read(meta, { offset: meta.size - 10, length: MIB })).toHaveLength(10);
    expect(await reopened.read(meta, { offset: MIB, length: MIB })).toHaveLength(MIB);
    expect(disk.longestRead).toBeLessThanOrEqual(MIB);
  });
});

describe('a snapshot with a large configuration', () => {
  const withMetadata = (bytes: number) => ({
    ...configuration,
    voters: [
      { id: 'n1', incarnation: '0123456789abcdef', address: 'a:1', metadata: { long: 'x'.repeat(bytes) } },
    ],
  });

  it('reserves enough space for its metadata record before the content', async () => {
    for (const bytes of [60_000, 65_400, 65_536, 70_000, 200_000]) {
      const disk = new MemoryDisk();
      await disk.makeDirectory('/data');
      const open = (): SnapshotFiles =>
        new SnapshotFiles(disk, { directory: '/data/snapshots-a', seed: 7, failure: () => null });
      const at = { index: 5, term: 1, configuration: withMetadata(bytes) };
      const meta = await open().write(at, [Buffer.from('the state')]);
      expect(await open().latest(), `${bytes} bytes`).toEqual(meta);
      expect(Buffer.from(await open().read(meta, { offset: 4, length: 9 })).toString()).toBe('state');
    }
  });

  it('is refused, leaving no file, if the configuration exceeds 1 MiB', async () => {
    const disk = new MemoryDisk();
    await disk.makeDirectory('/data');
    const snapshots = new SnapshotFiles(disk, {
      directory: '/data/snapshots-a',
      seed: 7,
      failure: () => null,
    });
    const at = { index: 5, term: 1, configuration: withMetadata(MIB) };
    await expect(snapshots.write(at, [Buffer.from('the state')])).rejects.toThrow(/the configuration takes/);
    expect([...disk.files.keys()]).toEqual([]);
  });
});
