import { describe, expect, it } from 'vitest';
import type { Entry } from '../../../../src/raft/log/entry.ts';
import type { LogStorage } from '../../../../src/storage/index.ts';
import { commandEntry, configurationOf } from '../../../support/entries.ts';
import { gate } from '../../../support/waiting.ts';
import { MemoryDisk, storageOn } from '../memory-disk.ts';

const SEGMENT_BYTES = 4096;
const PAYLOAD_BYTES = 200;
const configuration = configurationOf([]);

const command = (index: number): Entry => commandEntry(index, 1, Buffer.alloc(PAYLOAD_BYTES, `${index}`));

async function append(log: LogStorage, from: number, to: number): Promise<void> {
  for (let index = from; index <= to; index += 1) {
    await log.write({ writeId: { boot: 1, sequence: index }, entries: [command(index)] });
  }
}

const floorAt = (log: LogStorage, index: number): Promise<void> =>
  log.write({
    writeId: { boot: 1, sequence: index },
    entries: [],
    floor: { index, term: 1, configuration },
  });

const bytesOn = (disk: MemoryDisk): number =>
  [...disk.files.values()].reduce((sum, bytes) => sum + bytes.length, 0);

async function opened(disk: MemoryDisk) {
  const instance = await storageOn(disk, { segmentBytes: SEGMENT_BYTES }).open({ id: 'n1' });
  const log = await instance.openLog('a');
  await log.write({ writeId: { boot: 1, sequence: 0 }, hardState: { term: 1, votedFor: null }, entries: [] });
  return { instance, log };
}

describe('compaction of a log on disk', () => {
  it('does not delay writes, however long the disk takes to delete files', async () => {
    const disk = new MemoryDisk();
    const removed: string[] = [];
    const [released, openLatch] = gate();
    const { remove } = disk;
    disk.remove = async (path) => {
      await released;
      removed.push(path);
      await remove.call(disk, path);
    };
    const { instance, log } = await opened(disk);
    await append(log, 1, 100);
    await floorAt(log, 90);
    await append(log, 101, 110);
    expect(removed).toEqual([]);
    expect(await log.read({ from: 110, to: 110, bytesMax: 1 })).toEqual([command(110)]);
    const closing = instance.close();
    openLatch();
    await closing;
    // All obsolete segments and their indexes are deleted before the storage is closed.
    expect(removed.filter((path) => path.endsWith('.blocks')).length).toBeGreaterThan(4);
    expect(removed.filter((path) => path.endsWith('.index')).length).toBeGreaterThan(4);
  });

  it("makes the storage's `close()` wait until the obsolete files are deleted, and for a write submitted during that wait", async () => {
    const disk = new MemoryDisk();
    const [[removing, finishRemoving], [appending, finishAppending]] = [gate(), gate()];
    const { remove, open } = disk;
    let isSlow = false;
    disk.remove = async (path) => {
      await removing;
      await remove.call(disk, path);
    };
    disk.open = async (path, options) => {
      const file = await open.call(disk, path, options);
      const write = async (offset: number, bytes: Uint8Array): Promise<void> => {
        if (isSlow) await appending;
        await file.write(offset, bytes);
      };
      return { ...file, write };
    };
    const { instance, log } = await opened(disk);
    await append(log, 1, 100);
    await floorAt(log, 90);
    let isClosed = false;
    const closing = instance.close().then(() => {
      isClosed = true;
    });
    for (let turn = 0; turn < 5; turn += 1) await new Promise((resolve) => setImmediate(resolve));
    isSlow = true;
    const late = append(log, 101, 101).catch(() => {});
    for (let turn = 0; turn < 5; turn += 1) await new Promise((resolve) => setImmediate(resolve));
    finishRemoving();
    for (let turn = 0; turn < 50; turn += 1) await new Promise((resolve) => setImmediate(resolve));
    expect(isClosed).toBe(false);
    finishAppending();
    await Promise.all([late, closing]);
  });

  it('frees disk space every time, over ten rounds of writing and compacting', async () => {
    const disk = new MemoryDisk();
    const sizes: number[] = [];
    for (let round = 1; round <= 10; round += 1) {
      const { instance, log } = await opened(disk);
      const last = log.recovered.lastIndex;
      await append(log, last + 1, last + 100);
      await floorAt(log, last + 100);
      await instance.close();
      sizes.push(bytesOn(disk));
    }
    // Only the last segment and the metadata files remain, although each round wrote nine times as much.
    for (const size of sizes) expect(size).toBeLessThan(2 * SEGMENT_BYTES);
  });

  it('fails the storage with a descriptive error if a file cannot be deleted', async () => {
    const disk = new MemoryDisk();
    const { instance, log } = await opened(disk);
    await append(log, 1, 100);
    const { remove } = disk;
    disk.remove = async (path) => {
      if (path.endsWith('.blocks')) throw Object.assign(new Error(`EIO: ${path}`), { code: 'EIO' });
      await remove.call(disk, path);
    };
    await floorAt(log, 90);
    await expect(append(log, 101, 200)).rejects.toThrow(
      /data made obsolete by a snapshot could not be deleted: EIO/,
    );
    await instance.close();
  });
});
