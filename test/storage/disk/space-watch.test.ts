import { describe, expect, it } from 'vitest';
import { nodeStoragePlatform } from '../../../src/storage/disk/storage-platform.ts';
import {
  type FileStorageOptions,
  fileStorage,
  type StorageInstance,
  type StorageSpace,
} from '../../../src/storage/index.ts';
import { ManualClock } from '../../node/manual-clock.ts';
import { nextTurn } from '../../support/waiting.ts';
import { MemoryDisk } from './memory-disk.ts';

const MIB = 1024 * 1024;

/** A disk whose free space the test sets. It counts `space` calls, and can delay or fail them. */
class CountedDisk extends MemoryDisk {
  polls = 0;
  gate: Promise<void> = Promise.resolve();
  fails = false;
  totalBytes = Number.POSITIVE_INFINITY;

  override async space() {
    this.polls += 1;
    await this.gate;
    if (this.fails) throw new Error('EIO');
    return { freeBytes: this.freeBytes, totalBytes: this.totalBytes };
  }
}

async function opened(options: Partial<FileStorageOptions> & { readonly freeBytes?: number } = {}) {
  const { freeBytes = 500 * MIB, ...others } = options;
  const disk = new CountedDisk();
  disk.freeBytes = freeBytes;
  const clock = new ManualClock();
  const platform = { ...nodeStoragePlatform(), disk, clock };
  const storage = fileStorage({ directory: '/d', scrubIntervalMs: 0, platform, ...others });
  const reports: StorageSpace[] = [];
  const instance = await storage.open({ id: 'n1', onSpace: (space) => reports.push(space) });
  await nextTurn();
  const log = await instance.openLog('a');
  let last = 0;
  /** Writes one entry, then waits for any free-space check that it triggers. */
  const write = async (bytes = 100): Promise<void> => {
    last += 1;
    await log.write({
      writeId: { boot: 1, sequence: last },
      entries: [{ kind: 'command', index: last, term: 0, payload: Buffer.alloc(bytes) }],
    });
    await nextTurn();
  };
  return {
    disk,
    clock,
    instance,
    told: reports,
    write,
    nearlyFull: () => reports.map((space) => space.nearlyFull),
  };
}

const close = (instance: StorageInstance): Promise<void> => instance.close();

describe("the free space on a storage's disk", () => {
  it('is reported to the `onSpace` callback after the storage is opened', async () => {
    const { told: reports, instance } = await opened({ reserveBytes: 10 * MIB });
    expect(reports).toEqual([
      {
        directory: '/d',
        freeBytes: 500 * MIB,
        reserveBytes: 10 * MIB,
        enoughBytes: 15 * MIB,
        nearlyFull: false,
      },
    ]);
    await close(instance);
  });

  it('counts as nearly full from when it drops below `reserveBytes` until it reaches 1.5 times that amount', async () => {
    const { disk, clock, write, nearlyFull, instance } = await opened({ reserveBytes: 10 * MIB });
    for (const freeBytes of [10 * MIB, 10 * MIB - 1, 15 * MIB - 1, 15 * MIB, 10 * MIB]) {
      disk.freeBytes = freeBytes;
      clock.advance(1_000);
      await nextTurn();
      await write();
    }
    const reports = nearlyFull().slice(1);
    expect(reports.filter((now, at) => now !== reports[at - 1])).toEqual([false, true, false]);
    expect(reports.at(-1)).toBe(false);
    await close(instance);
  });

  it('is checked once a second during writes, and not at all while idle', async () => {
    const { disk, clock, write, instance } = await opened({ reserveBytes: 10 * MIB });
    expect(disk.polls).toBe(1);
    for (let count = 0; count < 50; count += 1) await write();
    clock.advance(999);
    await write();
    expect(disk.polls).toBe(1);
    clock.advance(1);
    await write();
    await write();
    expect(disk.polls).toBe(2);
    clock.advance(60_000);
    await nextTurn();
    expect([disk.polls, clock.timersSet]).toEqual([2, 0]);
    await close(instance);
  });

  it("is checked as soon as the storage's own writes may have brought it down to `reserveBytes`", async () => {
    const reserveBytes = 64 * 1024;
    const { disk, write, nearlyFull, instance } = await opened({
      reserveBytes,
      freeBytes: reserveBytes + 10_000,
    });
    disk.freeBytes = reserveBytes - 1;
    await write(8_000);
    expect(disk.polls).toBe(1);
    await write(2_000);
    expect(disk.polls).toBe(2);
    expect(nearlyFull()).toEqual([false, true]);
    await close(instance);
  });

  it('is checked again only after 1/64 of `reserveBytes` has been written, however little is left', async () => {
    const reserveBytes = 64 * 1024;
    const { disk, write, instance } = await opened({ reserveBytes, freeBytes: reserveBytes });
    for (let count = 0; count < 10; count += 1) await write(200);
    expect(disk.polls).toBeLessThanOrEqual(4);
    await close(instance);
  });

  it('is checked without delaying writes', async () => {
    const { disk, clock, write, told: reports, instance } = await opened({ reserveBytes: 10 * MIB });
    let openLatch = (): void => {};
    disk.gate = new Promise((resolve) => {
      openLatch = resolve;
    });
    clock.advance(1_000);
    for (let count = 0; count < 5; count += 1) {
      await write();
      clock.advance(1_000);
    }
    expect([disk.polls, reports.length]).toEqual([2, 1]);
    openLatch();
    await nextTurn();
    expect(reports).toHaveLength(2);
    await close(instance);
  });

  it('is checked every second while the disk is nearly full, until space is freed or the storage is closed', async () => {
    const { disk, clock, nearlyFull, instance } = await opened({ reserveBytes: 10 * MIB, freeBytes: MIB });
    clock.advance(1_000);
    await nextTurn();
    disk.freeBytes = 20 * MIB;
    clock.advance(1_000);
    await nextTurn();
    expect(nearlyFull()).toEqual([true, true, false]);
    expect(clock.timersSet).toBe(0);
    await close(instance);
    const other = await opened({ reserveBytes: 10 * MIB, freeBytes: MIB });
    expect(other.clock.timersSet).toBe(1);
    await other.instance.close();
    expect(other.clock.timersSet).toBe(0);
  });

  it('keeps its last known nearly-full status while measuring it fails', async () => {
    const { disk, clock, nearlyFull, instance } = await opened({ reserveBytes: 10 * MIB, freeBytes: MIB });
    disk.fails = true;
    disk.freeBytes = 20 * MIB;
    clock.advance(3_000);
    await nextTurn();
    expect(nearlyFull()).toEqual([true]);
    disk.fails = false;
    clock.advance(1_000);
    await nextTurn();
    expect(nearlyFull()).toEqual([true, false]);
    await close(instance);
  });

  it('is never checked when `reserveBytes` is 0', async () => {
    const { disk, clock, write, instance } = await opened({ reserveBytes: 0, freeBytes: 0 });
    clock.advance(1_000);
    await write();
    expect(disk.polls).toBe(0);
    await close(instance);
  });

  it('should by default stay above 128 MiB (`reserveBytes`), or above 5% of a small disk', async () => {
    const { disk, clock, write, told: reports, instance } = await opened();
    disk.totalBytes = 1_000 * MIB;
    clock.advance(1_000);
    await write();
    expect(reports.map(({ reserveBytes }) => reserveBytes)).toEqual([128 * MIB, 50 * MIB]);
    await close(instance);
  });
});
