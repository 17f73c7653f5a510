import { describe, expect, it } from 'vitest';
import type { BlockLocation, ScannedBlock } from '../../../../src/storage/disk/backends/backend.ts';
import { FilesBackend } from '../../../../src/storage/disk/backends/files.ts';
import { encodeIndex } from '../../../../src/storage/disk/backends/segment-index.ts';
import { sealPlain } from '../../../../src/storage/disk/format/block.ts';
import { MemoryDisk } from '../memory-disk.ts';
import { block, bytesOf, found, open, seed, segmentsOf, text } from './one-shard.ts';

const SEGMENT_BYTES = 1000;
const INDEX_HEAD_BYTES = 20;
const all = ['a1', 'a2', 'a3', 'a4', 'a5', 'a6'];

/** Writes six blocks into three segments, of which the last has no index. */
async function threeSegments(): Promise<MemoryDisk> {
  const disk = new MemoryDisk();
  const { backend } = await open(disk, SEGMENT_BYTES);
  for (let number = 1; number <= 6; number += 1) await backend.append([block('a', number, text(400))]);
  await backend.close();
  return disk;
}

async function reopened(disk: MemoryDisk, isFullScan = false) {
  const { backend, scan } = await open(disk, SEGMENT_BYTES, isFullScan);
  return { backend, scan, names: found(scan) };
}

const locationOf = (blocks: Iterable<ScannedBlock>, number: number): BlockLocation => {
  const scanned = [...blocks].find((one) => one.intact && one.header.number === number);
  if (scanned?.intact !== true) throw new Error(`block ${number} was not found`);
  return scanned.location;
};

/** Returns the number of segment bytes that opening the backend reads. */
async function bytesRead(disk: MemoryDisk): Promise<number> {
  const watched = new MemoryDisk(disk);
  let read = 0;
  const { open: openFile } = watched;
  watched.open = async (path, options) => {
    const file = await openFile.call(watched, path, options);
    const readOf = async (offset: number, length: number): Promise<Uint8Array> => {
      const bytes = await file.read(offset, length);
      if (path.endsWith('.blocks')) read += bytes.length;
      return bytes;
    };
    return { ...file, read: readOf };
  };
  await open(watched, SEGMENT_BYTES);
  return read;
}

function flip(disk: MemoryDisk, name: string, at: number): void {
  const bytes = bytesOf(disk, name);
  bytes.writeUInt8(bytes.readUInt8(at) ^ 1, at);
}

describe('the index file of a log segment', () => {
  it('exists for every segment but the last, so that the startup scan need not read those segments', async () => {
    const disk = await threeSegments();
    expect(await disk.list('/s')).toEqual([
      '000000000001.blocks',
      '000000000001.index',
      '000000000002.blocks',
      '000000000002.index',
      '000000000003.blocks',
    ]);
    expect((await reopened(disk)).names).toEqual(all);
    // The last commit is read a second time, in order to rewrite it.
    const last = bytesOf(disk, '000000000003.blocks').length;
    expect(await bytesRead(disk)).toBe(last + last / 2);
  });

  it('is rebuilt identically if it is missing', async () => {
    const disk = await threeSegments();
    const before = Buffer.from(bytesOf(disk, '000000000001.index'));
    disk.files.delete('/s/000000000001.index');
    const { backend, names } = await reopened(disk);
    await backend.close();
    expect(names).toEqual(all);
    expect(bytesOf(disk, '000000000001.index').equals(before)).toBe(true);
  });

  it('is the same whether or not the backend was reopened while the segment grew', async () => {
    const disk = new MemoryDisk();
    for (let number = 1; number <= 6; number += 1) {
      const { backend } = await open(disk, SEGMENT_BYTES);
      await backend.append([block('a', number, text(400))]);
      await backend.close();
    }
    expect(disk.files).toEqual((await threeSegments()).files);
  });

  it('is ignored and rebuilt if it is truncated anywhere or has any bit flipped', async () => {
    const intact = await threeSegments();
    const index = bytesOf(intact, '000000000001.index');
    const damaged = [
      ...Array.from({ length: index.length }, (_, length) => index.subarray(0, length)),
      ...Array.from({ length: index.length }, (_, at) => {
        const bytes = Buffer.from(index);
        bytes.writeUInt8(bytes.readUInt8(at) ^ (1 << (at % 8)), at);
        return bytes;
      }),
    ];
    for (const bytes of damaged) {
      const disk = new MemoryDisk(intact);
      disk.files.set('/s/000000000001.index', Buffer.from(bytes));
      const { backend, names } = await reopened(disk);
      await backend.close();
      expect(names).toEqual(all);
      expect(bytesOf(disk, '000000000001.index').equals(index)).toBe(true);
    }
  });

  it('is ignored if it belongs to another storage, or if the segment has grown since', async () => {
    const disk = await threeSegments();
    const longer = Buffer.concat([bytesOf(disk, '000000000001.blocks'), block('a', 7, text(9)).bytes]);
    disk.files.set('/s/000000000001.blocks', longer);
    expect((await reopened(disk)).names).toEqual(['a1', 'a2', 'a7', 'a3', 'a4', 'a5', 'a6']);
    const other = await threeSegments();
    const [index, size] = [
      bytesOf(other, '000000000001.index'),
      bytesOf(other, '000000000001.blocks').length,
    ];
    const foreign = encodeIndex(index.subarray(INDEX_HEAD_BYTES), size, seed + 1);
    other.files.set('/s/000000000001.index', foreign);
    flip(other, '000000000001.blocks', 300);
    expect((await reopened(other)).names).toEqual(['a2', 'a1 changed', 'a3', 'a4', 'a5', 'a6']);
  });

  it('is deleted with its segment, or at the next open if the segment is lost', async () => {
    const disk = await threeSegments();
    const { backend } = await reopened(disk);
    await backend.dropBelow('a', 3);
    await backend.close();
    expect(await disk.list('/s')).toEqual([
      '000000000002.blocks',
      '000000000002.index',
      '000000000003.blocks',
    ]);
    disk.files.delete('/s/000000000002.blocks');
    await (await reopened(disk)).backend.close();
    expect(await disk.list('/s')).toEqual(['000000000003.blocks']);
  });

  it("keeps a lost segment's number from being reused, and an indexed segment from being appended to", async () => {
    const disk = await threeSegments();
    disk.files.delete('/s/000000000003.blocks');
    disk.files.delete('/s/000000000002.blocks');
    const { backend } = await reopened(disk);
    await backend.append([block('a', 7, text(10))]);
    await backend.close();
    expect(await segmentsOf(disk)).toEqual(['000000000001.blocks', '000000000003.blocks']);
    expect((await reopened(disk)).names).toEqual(['a1', 'a2', 'a7']);
  });
});

describe('damage in a log segment that has an index file', () => {
  it('is missed by a normal startup scan, which trusts the index file, but is found by a scan that reads every byte', async () => {
    for (const at of [2, 60, 300]) {
      const disk = await threeSegments();
      flip(disk, '000000000001.blocks', at);
      expect((await reopened(disk)).names, `byte ${at}`).toEqual(all);
      const { scan, names } = await reopened(disk, true);
      expect(names, `byte ${at}`).toEqual(['a1 changed', 'a2', 'a3', 'a4', 'a5', 'a6']);
      expect(scan.stray.all, `byte ${at}`).toBe('none');
    }
  });

  it('is detected by a normal startup scan, which identifies the lost blocks, if the segment was truncated', async () => {
    const intact = await threeSegments();
    const bytes = bytesOf(intact, '000000000001.blocks');
    for (const length of [0, 1, bytes.length >> 1, bytes.length - 1]) {
      const disk = new MemoryDisk(intact);
      disk.files.set('/s/000000000001.blocks', Buffer.from(bytes.subarray(0, length)));
      const first = length < bytes.length >> 1 ? 'a1 changed' : 'a1';
      for (let opening = 1; opening <= 2; opening += 1) {
        const { backend, scan, names } = await reopened(disk);
        await backend.close();
        expect([...names].sort(), `${length} bytes`).toEqual([first, 'a2 changed', 'a3', 'a4', 'a5', 'a6']);
        expect(scan.stray.all).toBe('none');
      }
    }
  });

  it('is reported block by block from the index if the whole segment is unreadable', async () => {
    const disk = await threeSegments();
    await disk.rename('/s/000000000001.index', '/s/000000000001.doubted');
    const { open: openFile } = disk;
    disk.open = async (path, options) => {
      const file = await openFile.call(disk, path, options);
      const read = () => Promise.reject(Object.assign(new Error('EIO'), { code: 'EIO' }));
      return path.endsWith('000000000001.blocks') ? { ...file, read } : file;
    };
    const { scan, names } = await reopened(disk);
    expect(names).toEqual(['a1 changed', 'a2 changed', 'a3', 'a4', 'a5', 'a6']);
    expect([scan.stray.all, scan.unreadable]).toEqual([
      'none',
      '000000000001.blocks cannot be read, so its blocks are missing: EIO',
    ]);
  });

  it('is detected at every later startup once a failed read has flagged the segment as damaged', async () => {
    const disk = await threeSegments();
    flip(disk, '000000000001.blocks', 300);
    const { backend, scan } = await reopened(disk);
    await backend.flagDamaged(locationOf(scan.blocks, 1));
    await backend.close();
    for (let opening = 1; opening <= 2; opening += 1) {
      const next = await reopened(disk);
      await next.backend.close();
      expect(next.names, `opening ${opening}`).toEqual(['a1 changed', 'a2', 'a3', 'a4', 'a5', 'a6']);
    }
  });

  it('is detected at the next startup even if a failed read flagged it while the segment was still being written', async () => {
    const disk = new MemoryDisk();
    const { backend } = await open(disk, SEGMENT_BYTES);
    const [location] = await backend.append([block('a', 1, text(400))]);
    await backend.append([block('a', 2, text(400))]);
    flip(disk, '000000000001.blocks', 300);
    if (location === undefined) throw new Error('the append returned no location');
    await backend.flagDamaged(location);
    await backend.append([block('a', 3, text(400))]);
    await backend.close();
    expect((await reopened(disk)).names).toEqual(['a2', 'a1 changed', 'a3']);
  });

  it('does not prevent opening the log, even if it makes the segment with the most recent write unreadable', async () => {
    const disk = await threeSegments();
    disk.files.set('/s/000000000003.blocks', Buffer.alloc(0));
    const { open: openFile } = disk;
    disk.open = async (path, options) => {
      const file = await openFile.call(disk, path, options);
      const read = () => Promise.reject(Object.assign(new Error('EIO'), { code: 'EIO' }));
      return path.endsWith('000000000002.blocks') ? { ...file, read } : file;
    };
    const { backend, scan, names } = await reopened(disk);
    expect(names).toEqual(['a1', 'a2', 'a3', 'a4']);
    await backend.flagDamaged(locationOf(scan.blocks, 4));
    await backend.close();
    const afterFlagging = await reopened(disk);
    expect(afterFlagging.names).toEqual(['a1', 'a2', 'a3 changed', 'a4 changed']);
    expect(afterFlagging.scan.unreadable).toMatch(/^000000000002.blocks cannot be read/);
  });

  it('is no longer suspected once a segment that was flagged as damaged has been reread in full and found intact', async () => {
    const disk = await threeSegments();
    const { backend, scan } = await reopened(disk);
    await backend.flagDamaged(locationOf(scan.blocks, 1));
    await backend.close();
    const filesWhileSuspect = await disk.list('/s');
    expect(filesWhileSuspect).toContain('000000000001.doubted');
    // A scan alone must not change any file.
    const inspector = new FilesBackend(disk, '/s', seed, SEGMENT_BYTES);
    await inspector.scan({ isFullScan: false });
    await inspector.close();
    expect(await disk.list('/s')).toEqual(filesWhileSuspect);
    const next = await reopened(disk);
    await next.backend.close();
    expect(next.names).toEqual(all);
    expect(await disk.list('/s')).toEqual(await (await threeSegments()).list('/s'));
  });

  it('is detected by a normal startup scan if it affects a configuration entry, because opening a log must read those entries', async () => {
    const disk = new MemoryDisk();
    const { backend } = await open(disk, SEGMENT_BYTES);
    const { header } = block('a', 1, text(10));
    const configuration = { id: '1.1', voters: [], outgoing: [], learners: [], retired: [] };
    const first = sealPlain(
      {
        ...header,
        entries: [{ kind: 'configuration', index: 1, term: 1, clusterId: '00000000000000ff', configuration }],
      },
      seed,
    );
    await backend.append([first]);
    for (let number = 2; number <= 6; number += 1) await backend.append([block('a', number, text(400))]);
    await backend.close();
    expect((await reopened(disk)).names).toEqual(all);
    flip(disk, '000000000001.blocks', first.bytes.length - 1);
    expect((await reopened(disk)).names).toEqual(['a1 changed', 'a2', 'a3', 'a4', 'a5', 'a6']);
  });
});
