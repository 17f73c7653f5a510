import { describe, expect, it } from 'vitest';
import type { Clock } from '../../../src/platform/clock.ts';
import { nodeClock } from '../../../src/platform/system/node-clock.ts';
import type { Entry } from '../../../src/raft/log/entry.ts';
import { nodeStoragePlatform } from '../../../src/storage/disk/storage-platform.ts';
import { StorageFailed, StorageRefused } from '../../../src/storage/errors.ts';
import { fileStorage, type LogStorage, type StorageInstance } from '../../../src/storage/index.ts';
import { commandEntry } from '../../support/entries.ts';
import { MemoryDisk } from './memory-disk.ts';

const open = (disk: MemoryDisk, clock: Clock = nodeClock()): Promise<StorageInstance> =>
  fileStorage({
    directory: '/data',
    segmentBytes: 1000,
    platform: { ...nodeStoragePlatform(), disk, clock },
  }).open({ id: 'n1' });

const command = (index: number): Entry => commandEntry(index, 1, Buffer.alloc(300, index));

const append = (log: LogStorage, index: number): Promise<void> =>
  log.write({
    writeId: { boot: 1, sequence: index },
    ...(index === 1 ? { hardState: { term: 1, votedFor: null } } : {}),
    entries: [command(index)],
  });

/** Makes the disk fail with EMFILE after `allowed` more files have been opened. */
function limitOpenFiles(disk: MemoryDisk, allowed: number): void {
  const { open: openFile } = disk;
  let opened = 0;
  disk.open = async (path, options) => {
    opened += 1;
    if (opened > allowed)
      throw Object.assign(new Error(`EMFILE: too many open files, ${path}`), { code: 'EMFILE' });
    return openFile.call(disk, path, options);
  };
}

async function diskWithEntries(entries: number): Promise<MemoryDisk> {
  const disk = new MemoryDisk();
  const instance = await open(disk);
  const log = await instance.openLog('a');
  for (let index = 1; index <= entries; index += 1) await append(log, index);
  await instance.close();
  return disk;
}

describe('a process that has run out of file descriptors', () => {
  it('gets an EMFILE error at whichever point opening the storage fails, and loses no data', async () => {
    const disk = await diskWithEntries(10);
    const before = new MemoryDisk(disk);
    let refused = 0;
    for (let allowed = 0; ; allowed += 1) {
      const limited = new MemoryDisk(before);
      limitOpenFiles(limited, allowed);
      const opening = open(limited).then(async (instance) => {
        await (await instance.openLog('a')).read({ from: 10, to: 10, bytesMax: 1 });
        await instance.close();
      });
      const error = await opening.catch((found: unknown) => found);
      const after = await open(new MemoryDisk(limited));
      expect((await after.openLog('a')).recovered, `${allowed} files`).toMatchObject({
        lastIndex: 10,
        damage: null,
      });
      if (error === undefined) break;
      refused += 1;
      if (error instanceof StorageRefused) expect(error).toMatchObject({ reason: 'not-writable' });
      else expect(error).toBeInstanceOf(StorageFailed);
      expect((error as Error).message).toMatch(/EMFILE/);
    }
    expect(refused).toBeGreaterThan(5);
  });

  it('keeps its acknowledged entries when it cannot create the next segment', async () => {
    const disk = await diskWithEntries(1);
    const instance = await open(disk);
    const log = await instance.openLog('a');
    limitOpenFiles(disk, 0);
    let acknowledged = 1;
    const failure = await (async () => {
      for (;;) {
        await append(log, acknowledged + 1);
        acknowledged += 1;
      }
    })().catch((error: unknown) => error);
    expect(failure).toBeInstanceOf(StorageFailed);
    expect((failure as Error).message).toMatch(/EMFILE/);
    await instance.close();
    const reopened = await (await open(new MemoryDisk(disk))).openLog('a');
    expect(reopened.recovered).toMatchObject({ lastIndex: acknowledged, damage: null });
  });
});

describe('a machine whose clocks went backwards between two runs', () => {
  it('opens its storage normally, and still updates its record of the highest durable block', async () => {
    const disk = await diskWithEntries(3);
    const early: Clock = { ...nodeClock(), now: () => 0.5, wall: () => 0 };
    const instance = await open(disk, early);
    const log = await instance.openLog('a');
    expect(log.recovered).toMatchObject({ lastIndex: 3, damage: null });
    expect(instance.identity.boot).toBe(2);
    await append(log, 4);
    await instance.close();
    const withoutLastSegment = new MemoryDisk(disk);
    for (const path of [...withoutLastSegment.files.keys()]
      .filter((one) => one.endsWith('.blocks'))
      .slice(-1)) {
      withoutLastSegment.files.delete(path);
    }
    // The durability watermark from that run reveals that a block is missing.
    const { damage } = (await (await open(withoutLastSegment)).openLog('a')).recovered;
    expect(damage?.end).toBeNull();
  });
});
