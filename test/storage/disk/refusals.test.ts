import { readdirSync, rmSync } from 'node:fs';
import { cp, readdir, readFile, rm, truncate, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { beforeEach, describe, expect, it } from 'vitest';
import type { Database } from '../../../src/platform/database.ts';
import type { Disk, DiskFile } from '../../../src/platform/disk.ts';
import { nodeOpenDatabase } from '../../../src/platform/files/node-database.ts';
import { nodeDisk } from '../../../src/platform/files/node-disk.ts';
import type { Entry } from '../../../src/raft/log/entry.ts';
import type { RecoveredLog } from '../../../src/storage/contract.ts';
import { readIdentity, writeIdentity } from '../../../src/storage/disk/metadata/identity-file.ts';
import { nodeStoragePlatform, type StoragePlatform } from '../../../src/storage/disk/storage-platform.ts';
import { StorageRefused } from '../../../src/storage/errors.ts';
import { type FileStorageOptions, fileStorage } from '../../../src/storage/index.ts';
import { firstWrite } from '../../support/entries.ts';
import { temporaryFolder } from '../../support/folders.ts';

let directory: string;
beforeEach(() => {
  directory = temporaryFolder();
});

async function fill(options: Omit<FileStorageOptions, 'directory'> = {}): Promise<void> {
  const instance = await fileStorage({ directory, ...options }).open({ id: 'n1' });
  const log = await instance.openLog('orders');
  await log.write(firstWrite(1));
  for (let index = 1; index <= 5; index += 1) {
    const entry = { kind: 'command', index, term: 1, payload: Buffer.alloc(20, index) } as const;
    await log.write({ writeId: { boot: 1, sequence: 1 + index }, entries: [entry] });
  }
  await instance.close();
}

async function recoveredFrom(path: string): Promise<RecoveredLog> {
  const instance = await fileStorage({ directory: path, backend: 'level' }).open({ id: 'n1' });
  const { recovered } = await instance.openLog('orders');
  await instance.close();
  return recovered;
}

describe('the options of a file storage', () => {
  it('are refused with one error that lists every problem', () => {
    const sizes = { segmentBytes: 511, reserveBytes: -1 };
    const wrong = { directory: '', backend: 'rocks', codec: 'lz4', shards: 0, ...sizes } as unknown;
    const make = () => fileStorage(wrong as FileStorageOptions);
    expect(make).toThrow(StorageRefused);
    expect(make).toThrow(
      /directory: .*backend: found "rocks", expected "files" or "level".*codec: found "lz4".*shards: found 0.*segmentBytes: found 511, expected an integer of at least 512.*reserveBytes: found -1, expected an integer of at least 0/s,
    );
  });

  it.each([
    [{ backend: 'level' }, /created with backend files and 1 shards/],
    [{ shards: 2 }, /created with backend files and 1 shards, not with files and 2/],
  ] as const)(
    'are refused if they differ from those the storage was created with: %o',
    async (other, reason) => {
      await fill();
      const opening = fileStorage({ directory, ...other }).open({ id: 'n1' });
      await expect(opening).rejects.toThrow(reason);
      await expect(opening).rejects.toMatchObject({ reason: 'wrong-options' });
    },
  );

  it('may name a different compression codec than at the previous open, and existing log blocks stay readable', async () => {
    await fill();
    const instance = await fileStorage({ directory, codec: 'gzip' }).open({ id: 'n1' });
    const log = await instance.openLog('orders');
    expect(await log.read({ from: 1, to: 5, bytesMax: 1e6 })).toHaveLength(5);
    await instance.close();
  });
});

describe('a storage directory with another format version', () => {
  it.each([1, 3])('is refused and left unchanged: version %i', async (format) => {
    await fill();
    const disk = nodeDisk();
    const found = await readIdentity(disk, directory);
    if (found.kind !== 'found') throw new Error('no identity');
    expect(found.identity.format).toBe(2);
    const other = { ...found.identity, format };
    await writeIdentity(disk, directory, other);
    for (const forget of [undefined, other.incarnation]) {
      const opening = fileStorage({ directory }).open({
        id: 'n1',
        ...(forget === undefined ? {} : { forget }),
      });
      await expect(opening).rejects.toMatchObject({ reason: 'other-format' });
      await expect(opening).rejects.toThrow(`has format ${format}; this version reads format 2`);
    }
    expect(await readIdentity(disk, directory)).toEqual({ kind: 'found', identity: other });
  });
});

describe('a storage directory that cannot be created', () => {
  it("is refused with the system's error code in the message", async () => {
    await writeFile(join(directory, 'file'), '');
    const opening = fileStorage({ directory: join(directory, 'file', 'data') }).open({ id: 'n1' });
    await expect(opening).rejects.toMatchObject({
      reason: 'not-writable',
      message: expect.stringMatching(/ENOTDIR.*Check permissions/),
    });
  });
});

describe('the LevelDB storage backend', () => {
  it('reports the missing entries when LevelDB has lost any one block', async () => {
    await fill({ backend: 'level' });
    for (let number = 1; number <= 5; number += 1) {
      const copy = `${directory}-${number}`;
      await cp(directory, copy, { recursive: true });
      const database = nodeOpenDatabase()(join(copy, 'shard-0'));
      const keys = await database.keys().all();
      const key = keys[number - 1];
      if (key === undefined) throw new Error('too few blocks');
      await database.del(key);
      await database.close();
      const { lastIndex, damage } = await recoveredFrom(copy);
      expect(lastIndex).toBe(number - 1);
      const anchor = { index: number, term: 1 };
      const known = { holes: [{ from: number, to: number, anchor }], end: { index: 5, term: 1 } };
      expect(damage).toMatchObject(number < 5 ? known : { holes: [], end: null });
      expect(damage?.report).toMatch(new RegExp(`^shard 0, group orders: .*block ${number}[ ,)]`));
      await rm(copy, { recursive: true });
    }
  });

  it("reports the end of the log as lost when the database's files were deleted, so that it opens empty", async () => {
    await fill({ backend: 'level' });
    const shard = join(directory, 'shard-0');
    for (const name of await readdir(shard)) await rm(join(shard, name));
    expect(await recoveredFrom(directory)).toMatchObject({
      hardState: { term: 1 },
      lastIndex: 0,
      damage: { holes: [], end: null, report: expect.stringContaining('blocks 1 to 5') },
    });
  });

  it.each([
    {
      what: 'has a corrupt CURRENT file',
      damage: (shard: string) => writeFile(join(shard, 'CURRENT'), 'no database'),
    },
    {
      what: 'refers to a missing manifest',
      damage: (shard: string) => writeFile(join(shard, 'CURRENT'), 'MANIFEST-999999\n'),
    },
    {
      what: 'opens but has a corrupt table',
      damage: async (shard: string) => {
        const [table = ''] = (await readdir(shard)).filter((name) => name.endsWith('.ldb'));
        const bytes = await readFile(join(shard, table));
        await writeFile(join(shard, table), bytes.fill(0, 0, 100));
      },
    },
    {
      what: 'has a truncated table',
      damage: async (shard: string) => {
        const [table = ''] = (await readdir(shard)).filter((name) => name.endsWith('.ldb'));
        await truncate(join(shard, table), 0);
      },
    },
    { what: 'is missing', damage: (shard: string) => rm(shard, { recursive: true }) },
  ])('reports the end of the log as lost at every open when the database $what', async ({ what, damage }) => {
    await fill({ backend: 'level' });
    // Opening once more makes LevelDB convert its log into a table.
    await (await fileStorage({ directory, backend: 'level' }).open({ id: 'n1' })).close();
    await damage(join(directory, 'shard-0'));
    // Delete the durability watermark too, because after power loss it may lack the last acknowledgements.
    await rm(join(directory, 'mark'));
    const lost = { hardState: { term: 1 }, lastIndex: 0, damage: { holes: [], end: null } };
    for (let opening = 0; opening < 2; opening += 1) {
      expect(await recoveredFrom(directory)).toMatchObject(lost);
      expect(await readdir(directory)).not.toContain('damaged-1');
    }
    // The database is only quarantined by the first write. Until that completes, the tail stays lost.
    const instance = await fileStorage({ directory, backend: 'level' }).open({ id: 'n1' });
    const log = await instance.openLog('orders');
    const hardState = { term: 2, votedFor: null, missing: { term: 1, index: null } };
    const entry = { kind: 'noop', index: 1, term: 2 } as const;
    await log.write({ writeId: { boot: 9, sequence: 1 }, hardState, entries: [entry] });
    await instance.close();
    expect(await recoveredFrom(directory)).toMatchObject({ hardState, lastIndex: 1, damage: null });
    const kept = (await readdir(directory)).filter((name) => name.startsWith('damaged'));
    expect(kept).toEqual(what === 'is missing' ? [] : ['damaged-1']);
    if (kept.length > 0) expect(await readdir(join(directory, 'damaged-1', 'shard-0'))).toContain('CURRENT');
  });

  it("reports the end of the log as lost when the database's table files disappear right after it opens", async () => {
    await fill({ backend: 'level' });
    await (await fileStorage({ directory, backend: 'level' }).open({ id: 'n1' })).close();
    const openDatabase = (folder: string): Database => {
      const database = nodeOpenDatabase()(folder);
      database.on('open', () => {
        for (const name of readdirSync(folder)) if (name.endsWith('.ldb')) rmSync(join(folder, name));
      });
      return database;
    };
    const platform = { ...nodeStoragePlatform(), openDatabase };
    const instance = await fileStorage({ directory, backend: 'level', platform }).open({ id: 'n1' });
    const { damage } = (await instance.openLog('orders')).recovered;
    expect(damage).toMatchObject({
      end: null,
      report: expect.stringMatching(/(no such file|cannot find|not found).*damaged-<number>/is),
    });
    await instance.close();
  });

  it('is refused while another program has the database open', async () => {
    await fill({ backend: 'level' });
    const database = nodeOpenDatabase()(join(directory, 'shard-0'));
    await database.open();
    await expect(fileStorage({ directory, backend: 'level' }).open({ id: 'n1' })).rejects.toMatchObject({
      reason: 'not-writable',
    });
    await database.close();
    await (await fileStorage({ directory, backend: 'level' }).open({ id: 'n1' })).close();
  });
});

describe('a storage that replaced a damaged one that was moved aside (quarantined)', () => {
  it('keeps reporting the quarantine (`putAside`) in its identity, even after it is wiped', async () => {
    await fill();
    for (const name of ['hard-state-1', 'hard-state-2']) await rm(join(directory, name));
    const second = await fileStorage({ directory }).open({ id: 'n1', putAside: true });
    await second.close();
    const { incarnation: forget, putAside } = second.identity;
    expect(putAside?.directory).toBe(`${directory}/damaged-1`);
    for (const request of [{ forget }, { forget }, {}]) {
      const third = await fileStorage({ directory }).open({ id: 'n1', ...request });
      await third.close();
      expect(third.identity.incarnation).not.toBe(forget);
      expect(third.identity.putAside).toEqual(putAside);
    }
    expect(await readdir(join(directory, 'damaged-1'))).toContain('shard-0');
  });
});

describe('a log segment file that cannot be read', () => {
  const entries = (from: number, to: number): Entry[] =>
    Array.from({ length: to - from + 1 }, (_, at) => {
      return { kind: 'command', index: from + at, term: 1, payload: Buffer.alloc(1500, from + at) } as const;
    });

  /** Returns a platform on which the first `times` reads of the named file fail with EIO. */
  const failing = (name: string, times: number): StoragePlatform => {
    const disk = nodeDisk();
    let left = times;
    const open: Disk['open'] = async (path, options) => {
      const file = await disk.open(path, options);
      if (!path.endsWith(name)) return file;
      const read: DiskFile['read'] = (offset, length) => {
        left -= 1;
        const error = Object.assign(new Error('EIO: i/o error, read'), { code: 'EIO' });
        return left < 0 ? file.read(offset, length) : Promise.reject(error);
      };
      return { ...boundTo(file), read };
    };
    return { ...nodeStoragePlatform(), disk: { ...disk, open } };
  };

  const blocksIn = async (folder: string): Promise<string[]> =>
    (await readdir(join(directory, folder))).filter((name) => name.endsWith('.blocks'));

  /** Writes several segments and deletes their indexes, so that opening must read the segments themselves. */
  async function fillSegments(): Promise<string[]> {
    const instance = await fileStorage({ directory, segmentBytes: 4096 }).open({ id: 'n1' });
    const log = await instance.openLog('orders');
    const writeId = { boot: 1, sequence: 1 };
    await log.write({ writeId, hardState: { term: 1, votedFor: null }, entries: [] });
    for (const entry of entries(1, 9)) await log.write({ writeId, entries: [entry] });
    await instance.close();
    const segments = await blocksIn('shard-0');
    for (const name of segments.slice(0, -1)) {
      await rm(join(directory, 'shard-0', name.replace('.blocks', '.index')));
    }
    return segments;
  }

  it('is retried before it counts as damaged', async () => {
    const [, second = ''] = await fillSegments();
    const platform = failing(second, 3);
    const instance = await fileStorage({ directory, platform }).open({ id: 'n1' });
    expect((await instance.openLog('orders')).recovered).toMatchObject({ lastIndex: 9, damage: null });
    await instance.close();
  });

  it('leaves entries missing from the middle of the log, and is moved to quarantine when they are repaired', async () => {
    const segments = await fillSegments();
    const second = segments[1] ?? '';
    const platform = failing(second, Number.POSITIVE_INFINITY);
    const instance = await fileStorage({ directory, platform }).open({ id: 'n1' });
    const log = await instance.openLog('orders');
    const { damage } = log.recovered;
    const [hole] = damage?.holes ?? [];
    expect(damage?.end).toEqual({ index: 9, term: 1 });
    expect(damage?.report).toContain(`${second} cannot be read, so its blocks are missing: EIO`);
    expect(await blocksIn('shard-0')).toEqual(segments);
    const { from, to } = hole ?? { from: 0, to: 0 };
    expect(from).toBeGreaterThan(1);
    expect(await log.repair(entries(from, to))).toMatchObject({ lastIndex: 9, damage: null });
    await instance.close();
    expect(await readdir(join(directory, 'damaged-1', 'shard-0'))).toEqual([second]);
    const reopened = await fileStorage({ directory }).open({ id: 'n1' });
    const repaired = await reopened.openLog('orders');
    expect(repaired.recovered).toMatchObject({ lastIndex: 9, damage: null });
    expect(await repaired.read({ from: 1, to: 9, bytesMax: 1e6 })).toEqual(entries(1, 9));
    await reopened.close();
  });

  it('goes unnoticed at open if it has an index file, but fails the first read of its entries, which are reported as lost at the next open', async () => {
    await fillSegments();
    await (await fileStorage({ directory }).open({ id: 'n1' })).close();
    const [, second = ''] = await blocksIn('shard-0');
    const platform = failing(second, Number.POSITIVE_INFINITY);
    const instance = await fileStorage({ directory, platform }).open({ id: 'n1' });
    const log = await instance.openLog('orders');
    expect(log.recovered).toMatchObject({ lastIndex: 9, damage: null });
    await expect(log.read({ from: 1, to: 9, bytesMax: 1e6 })).rejects.toThrow(/cannot be read: EIO/);
    await instance.close();
    const reopened = await fileStorage({ directory, platform }).open({ id: 'n1' });
    const { damage } = (await reopened.openLog('orders')).recovered;
    expect(damage?.end).toEqual({ index: 9, term: 1 });
    expect(damage?.holes).toHaveLength(1);
    await reopened.close();
  });

  it('makes the end of the log count as lost if it is the last segment, even without a record of the highest durable block, and is never appended to', async () => {
    const last = (await fillSegments()).at(-1) ?? '';
    await rm(join(directory, 'mark'));
    const before = await readFile(join(directory, 'shard-0', last));
    const platform = failing(last, Number.POSITIVE_INFINITY);
    const instance = await fileStorage({ directory, platform }).open({ id: 'n1' });
    const log = await instance.openLog('orders');
    const { lastIndex, damage } = log.recovered;
    expect(lastIndex).toBeLessThan(9);
    expect(damage).toMatchObject({ holes: [], end: null });
    const hardState = { term: 2, votedFor: null, missing: { term: 1, index: null } };
    const entry = { kind: 'noop', index: lastIndex + 1, term: 2 } as const;
    await log.write({ writeId: { boot: 2, sequence: 1 }, hardState, entries: [entry] });
    await instance.close();
    expect(await readFile(join(directory, 'damaged-1', 'shard-0', last))).toEqual(before);
    // If the segment were still in place and readable again, its block numbers would collide with the new
    // ones.
    const reopened = await fileStorage({ directory }).open({ id: 'n1' });
    const { recovered } = await reopened.openLog('orders');
    expect(recovered).toMatchObject({ lastIndex: lastIndex + 1, hardState, damage: null });
    await reopened.close();
  });
});

function boundTo(file: DiskFile): DiskFile {
  return {
    size: () => file.size(),
    read: (offset, length) => file.read(offset, length),
    append: (data) => file.append(data),
    write: (offset, data) => file.write(offset, data),
    truncate: (length) => file.truncate(length),
    sync: () => file.sync(),
    close: () => file.close(),
  };
}
