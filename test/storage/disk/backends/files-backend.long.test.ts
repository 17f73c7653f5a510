import { describe, expect, it } from 'vitest';
import { FilesBackend } from '../../../../src/storage/disk/backends/files.ts';
import { gate } from '../../../support/waiting.ts';
import { MemoryDisk } from '../memory-disk.ts';
import { block, bytesOf, found, open, seed, segmentsOf, text } from './one-shard.ts';

const MIB = 1024 * 1024;

describe('the storage backend that keeps the log in segment files', () => {
  it('starts a new segment when one is full, and scans the blocks of all segments', async () => {
    const disk = new MemoryDisk();
    const { backend } = await open(disk, 1000);
    for (let number = 1; number <= 9; number += 1) await backend.append([block('a', number, text(400))]);
    expect(await segmentsOf(disk)).toHaveLength(5);
    const { scan } = await open(disk, 1000);
    expect(found(scan)).toEqual([1, 2, 3, 4, 5, 6, 7, 8, 9].map((number) => `a${number}`));
    expect(scan.stray.all).toBe('none');
  });

  it('reads a large segment in pieces of at most 16 MiB', async () => {
    const disk = new MemoryDisk();
    const { backend } = await open(disk);
    await backend.append([block('a', 1, text(400))]);
    const path = '/s/000000000001.blocks';
    // The zeros represent a write that extended the file but whose data never reached the disk.
    disk.files.set(path, Buffer.concat([bytesOf(disk, '000000000001.blocks'), Buffer.alloc(40 * MIB)]));
    const { open: openFile } = disk;
    const readLengths: number[] = [];
    disk.open = async (...args) => {
      const file = await openFile.apply(disk, args);
      const read = (offset: number, length: number): Promise<Uint8Array> => {
        readLengths.push(length);
        return file.read(offset, length);
      };
      return { ...file, read };
    };
    const { scan } = await open(disk);
    expect([found(scan), scan.stray.all]).toEqual([['a1'], 'none']);
    expect(Math.max(...readLengths)).toBeLessThanOrEqual(16 * MIB);
  });

  it('deletes a segment once no group needs it, and keeps the others readable', async () => {
    const disk = new MemoryDisk();
    const { backend } = await open(disk, 600);
    const locations = [];
    for (let number = 1; number <= 6; number += 1) {
      const first = block('a', number, text(400));
      locations.push(await backend.append([first, block('b', number, text(20), first.bytes.length)]));
    }
    expect(await segmentsOf(disk)).toHaveLength(6);
    await backend.dropBelow('a', 4);
    expect(await segmentsOf(disk)).toHaveLength(6);
    await backend.dropBelow('b', 3);
    expect(await segmentsOf(disk)).toEqual([3, 4, 5, 6].map((n) => `00000000000${n}.blocks`));
    const kept = locations[2]?.[0];
    if (kept === undefined) throw new Error('the append returned no location');
    expect((await backend.read(kept)).equals(block('a', 3, text(400)).bytes)).toBe(true);
    await backend.dropBelow('a', 100);
    await backend.dropBelow('b', 100);
    expect(await segmentsOf(disk)).toEqual(['000000000006.blocks']);
  });

  it('ignores a partly written last block, wherever it is cut off, and then appends to a new segment instead of after it', async () => {
    const intact = block('a', 1, text(100));
    const last = block('a', 2, text(100));
    for (let length = 0; length < last.bytes.length; length += 1) {
      const disk = new MemoryDisk();
      const first = await open(disk);
      await first.backend.append([intact]);
      const path = '/s/000000000001.blocks';
      disk.files.set(path, Buffer.concat([intact.bytes, last.bytes.subarray(0, length)]));
      const second = await open(disk);
      expect(
        found(second.scan).filter((name) => !name.endsWith('torn')),
        `${length} bytes`,
      ).toEqual(['a1']);
      expect(second.scan.stray.all, `${length} bytes`).not.toBe('damaged');
      await second.backend.append([block('a', 3, text(300))]);
      expect(await segmentsOf(disk), `${length} bytes`).toHaveLength(length === 0 ? 1 : 2);
      const third = await open(disk);
      expect(
        found(third.scan).filter((name) => !name.endsWith('torn')),
        `${length} bytes`,
      ).toEqual(['a1', 'a3']);
    }
  });

  it('treats a zeroed sector as a torn write if it is in the last synced batch, and as damage if it is in an earlier one', async () => {
    const disk = new MemoryDisk();
    const { backend } = await open(disk);
    const first = block('a', 1, text(2000));
    await backend.append([first, block('b', 1, text(20), first.bytes.length)]);
    const path = '/s/000000000001.blocks';
    disk.files.get(path)?.fill(0, 512, 1024);
    expect(found((await open(new MemoryDisk(disk))).scan)).toEqual(['b1', 'a1 torn']);
    disk.files.set(
      path,
      Buffer.concat([bytesOf(disk, '000000000001.blocks'), block('c', 1, text(20)).bytes]),
    );
    expect(found((await open(disk)).scan)).toEqual(['b1', 'c1', 'a1 changed']);
  });

  it('finds the blocks after a damaged block header, and reports the bytes that belong to no identifiable block', async () => {
    const disk = new MemoryDisk();
    const { backend } = await open(disk);
    for (let number = 1; number <= 3; number += 1) await backend.append([block('a', number, text(50))]);
    const bytes = bytesOf(disk, '000000000001.blocks');
    const second = block('a', 1, text(50)).bytes.length;
    bytes.writeUInt8(bytes.readUInt8(second + 45) ^ 1, second + 45);
    const { scan } = await open(disk);
    expect([found(scan), scan.stray.all]).toEqual([['a1', 'a3'], 'damaged']);
  });

  it('does not trust the length of a damaged block, and so finds the blocks after it', async () => {
    const disk = new MemoryDisk();
    const { backend } = await open(disk);
    const torn = block('a', 1, text(5000)).bytes.subarray(0, 700);
    await backend.append([block('z', 1, text(10))]);
    const path = '/s/000000000001.blocks';
    const following = Array.from({ length: 40 }, (_, i) => block('b', i + 1, text(100)).bytes);
    disk.files.set(path, Buffer.concat([bytesOf(disk, '000000000001.blocks'), torn, ...following]));
    const names = found((await open(disk)).scan);
    expect(names.filter((name) => name.startsWith('b'))).toHaveLength(40);
  });
});

describe('the zeros preallocated at the end of a segment file', () => {
  const name = '000000000001.blocks';
  const diskAhead = (): MemoryDisk & { zerosAheadBytes: number } =>
    Object.assign(new MemoryDisk(), { zerosAheadBytes: 64 * 1024 });
  const small = (number: number) => block('a', number, text(300));
  const [first, second] = [small(1).bytes, small(2).bytes];

  it('are overwritten by later small appends, which leave the file length unchanged', async () => {
    const disk = diskAhead();
    const { backend } = await open(disk);
    await backend.append([small(1)]);
    const { length } = bytesOf(disk, name);
    expect(length).toBeGreaterThan(50_000);
    await backend.append([small(2)]);
    expect(bytesOf(disk, name)).toEqual(Buffer.concat([first, second], length));
  });

  it('are truncated when the segment is closed or the next one is started', async () => {
    const disk = diskAhead();
    const { backend } = await open(disk, 64 * 1024);
    for (let number = 1; number <= 200; number += 1) await backend.append([small(number)]);
    const [before, last, ...others] = await segmentsOf(disk);
    expect([before, others]).toEqual([name, []]);
    await backend.close();
    const bytes = [name, last ?? ''].map((one) => bytesOf(disk, one));
    const blocks = Array.from({ length: 200 }, (_, i) => small(i + 1).bytes);
    expect(Buffer.concat(bytes)).toEqual(Buffer.concat(blocks));
  });

  it('left by a killed process are truncated before the next append, but not by a scan', async () => {
    const disk = diskAhead();
    const { backend } = await open(disk);
    await backend.append([small(1)]);
    const left = bytesOf(disk, name);
    const inspector = new FilesBackend(disk, '/s', seed, 1e6);
    await inspector.scan({ isFullScan: true });
    await inspector.close();
    expect(bytesOf(disk, name)).toEqual(left);
    const { backend: next, scan } = await open(disk);
    expect([found(scan), scan.stray.all]).toEqual([['a1'], 'none']);
    expect(bytesOf(disk, name)).toEqual(left);
    disk.zerosAheadBytes = 0;
    await next.append([small(2)]);
    expect(bytesOf(disk, name)).toEqual(Buffer.concat([first, second]));
    expect(found((await open(disk)).scan)).toEqual(['a1', 'a2']);
    expect(await segmentsOf(disk)).toEqual([name]);
  });

  it('are not written if the disk has no space for them, and the append still succeeds', async () => {
    const appendTo = async (code: string, storedBytes?: number): Promise<MemoryDisk> => {
      const disk = diskAhead();
      const { backend } = await open(disk);
      // The third disk operation is the write, after creating the file and syncing its name.
      disk.failAt(disk.changes + 3, code, storedBytes);
      await backend.append([small(1)]);
      await backend.append([small(2)]);
      return disk;
    };
    for (const storedBytes of [0, 10, 1000])
      expect(found((await open(await appendTo('ENOSPC', storedBytes))).scan)).toEqual(['a1', 'a2']);
    await expect(appendTo('EIO')).rejects.toThrow('EIO');
  });
});

describe('a segment that is deleted during a read', () => {
  it('is closed only after the read finishes, without delaying the deletion', async () => {
    const disk = new MemoryDisk();
    const { open } = disk;
    const [released, openLatch] = gate();
    const closed: string[] = [];
    disk.open = async (path, options) => {
      const file = await open.call(disk, path, options);
      return {
        ...file,
        read: async (offset, length) => {
          const bytes = await file.read(offset, length);
          await released;
          if (closed.includes(path)) throw new Error('the file was closed during a read');
          return bytes;
        },
        close: async () => {
          if (path.endsWith('.blocks')) closed.push(path);
          await file.close();
        },
      };
    };
    await disk.makeDirectory('/s');
    const backend = new FilesBackend(disk, '/s', seed, 100);
    await backend.scan({ isFullScan: false });
    const [first] = await backend.append([block('a', 1, text(400))]);
    await backend.append([block('a', 2, text(400))]);
    if (first === undefined) throw new Error('the append returned no location');
    const reading = backend.read(first);
    await backend.dropBelow('a', 2);
    expect(await segmentsOf(disk)).toEqual(['000000000002.blocks']);
    expect(closed).toEqual([]);
    await expect(backend.read(first)).rejects.toThrow(/segment 000000000001.blocks has been deleted/);
    openLatch();
    expect((await reading).equals(block('a', 1, text(400)).bytes)).toBe(true);
    await backend.close();
    expect(closed.sort()).toEqual(['/s/000000000001.blocks', '/s/000000000002.blocks']);
  });
});
