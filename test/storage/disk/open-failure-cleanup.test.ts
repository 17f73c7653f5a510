import { describe, expect, it } from 'vitest';
import type { Disk, DiskFile } from '../../../src/platform/disk.ts';
import { nodeStoragePlatform } from '../../../src/storage/disk/storage-platform.ts';
import { fileStorage } from '../../../src/storage/index.ts';
import { MemoryDisk } from './memory-disk.ts';

/**
 * A disk that tracks its open files. It fails `count` reads starting with read number `from`, and every close
 * from then on.
 */
class FailingDisk extends MemoryDisk {
  readonly opened = new Set<string>();
  reads = 0;
  failing = { from: Number.POSITIVE_INFINITY, count: 0 };

  override async open(...[path, options]: Parameters<Disk['open']>): Promise<DiskFile> {
    const file = await super.open(path, options);
    const name = `${path}, opened at read ${this.reads}`;
    this.opened.add(name);
    return {
      ...file,
      read: async (offset, length) => {
        if (this.#isFailing()) throw Object.assign(new Error(`EIO: read '${path}'`), { code: 'EIO' });
        return file.read(offset, length);
      },
      close: async () => {
        this.opened.delete(name);
        if (this.reads >= this.failing.from)
          throw Object.assign(new Error(`EIO: close '${path}'`), { code: 'EIO' });
      },
    };
  }

  #isFailing(): boolean {
    this.reads += 1;
    const { from, count } = this.failing;
    return this.reads >= from && this.reads < from + count;
  }
}

async function written(): Promise<FailingDisk> {
  const disk = new FailingDisk();
  const storage = storageOn(disk);
  for (let boot = 1; boot <= 2; boot += 1) {
    const instance = await storage.open({ id: 'n1' });
    const log = await instance.openLog('a');
    const entry = { kind: 'command', index: boot, term: 1, payload: Buffer.alloc(600, 1) } as const;
    const hardState = { term: 1, votedFor: null };
    await log.write({ writeId: { boot, sequence: 1 }, hardState, entries: [entry] });
    await instance.close();
  }
  return disk;
}

const storageOn = (disk: Disk) =>
  fileStorage({ directory: '/d', segmentBytes: 512, platform: { ...nodeStoragePlatform(), disk } });

describe.each([1, 5])('a storage that hits %i consecutive read errors while opening', (count) => {
  it('leaves no file open and no lock held, whichever reads fail', async () => {
    const disk = await written();
    let refusals = 0;
    for (let from = 1; ; from += 1) {
      disk.reads = 0;
      disk.failing = { from, count };
      const opening = await storageOn(disk)
        .open({ id: 'n1' })
        .catch((error: unknown) => error);
      const isOver = disk.reads < from;
      if ('reason' in (opening as object)) {
        refusals += 1;
        expect(opening).toMatchObject({ reason: 'not-writable' });
      } else await (opening as { close(): Promise<void> }).close();
      expect([...disk.opened], `read ${from}`).toEqual([]);
      if (isOver) break;
    }
    expect(refusals).toBeGreaterThan(2);
  });
});
