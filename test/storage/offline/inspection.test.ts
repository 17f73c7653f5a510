import { existsSync } from 'node:fs';
import { readdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { beforeEach, describe, expect, it } from 'vitest';
import { crc32 } from '../../../src/platform/bytes/checksum.ts';
import type { Disk } from '../../../src/platform/disk.ts';
import { nodeDisk } from '../../../src/platform/files/node-disk.ts';
import { parseHeader, writeHeader } from '../../../src/storage/disk/format/block-header.ts';
import { readIdentity } from '../../../src/storage/disk/metadata/identity-file.ts';
import { nodeStoragePlatform } from '../../../src/storage/disk/storage-platform.ts';
import { fileStorage } from '../../../src/storage/index.ts';
import { LogRecords } from '../../../src/storage/log-records.ts';
import { liveGroups } from '../../../src/storage/offline/hosted-groups.ts';
import { inspectDirectory } from '../../../src/storage/offline/inspection.ts';
import { readOnlyDisk } from '../../../src/storage/offline/read-only-disk.ts';
import type { Progress, ReadingOptions } from '../../../src/storage/offline/stopped-directory.ts';
import { writeReplicaContent } from '../../fixtures/replica-content.ts';
import { commandEntry, firstWrite } from '../../support/entries.ts';
import { temporaryFolder } from '../../support/folders.ts';

let folder: string;
let directory: string;
let scratch: string;
beforeEach(() => {
  folder = temporaryFolder();
  [directory, scratch] = [join(folder, 'n1'), join(folder, 'scratch')];
});

const inspect = (options: Partial<ReadingOptions> = {}) =>
  inspectDirectory(directory, { platform: nodeStoragePlatform(), scratch, decode: true, ...options });

describe("inspecting a stopped replica's directory", () => {
  it.each(['files', 'level'] as const)(
    'reports progress, and leaves no temporary copy (%s)',
    async (backend) => {
      await writeReplicaContent(directory, { backend });
      const reports: Progress[] = [];
      const { findings, groups } = await inspect({ onProgress: (progress) => reports.push(progress) });
      expect(findings).toEqual([]);
      expect(groups.map(({ verdict }) => verdict)).toEqual(['clean', 'clean', 'clean']);
      expect(reports).toContainEqual({ doing: 'reading shards', done: 1, all: 2 });
      expect(reports).toContainEqual({
        doing: 'decoding blocks of group orders',
        done: 0,
        all: groups[0]?.blocks.count,
      });
      expect(reports.every(({ done, all }) => done < all)).toBe(true);
      expect(existsSync(scratch)).toBe(false);
    },
  );

  it.each(['files', 'level'] as const)(
    'stops when its signal is aborted, and leaves no temporary copy (%s)',
    async (backend) => {
      await writeReplicaContent(directory, { backend });
      for (const doing of [
        'reading shards',
        'checking snapshots of group orders',
        'decoding blocks of group users',
      ]) {
        const controller = new AbortController();
        const onProgress = (progress: Progress): void => {
          if (progress.doing === doing) controller.abort(new Error('enough'));
        };
        await expect(inspect({ signal: controller.signal, onProgress })).rejects.toThrow('enough');
        expect(existsSync(scratch)).toBe(false);
      }
      // The directory's lock has been released.
      expect((await inspect()).findings).toEqual([]);
    },
  );

  it('is refused with advice if there is no space for the copy of a LevelDB', async () => {
    await writeReplicaContent(directory, { backend: 'level' });
    const disk = fullAt(nodeDisk(), scratch);
    await expect(inspect({ platform: { ...nodeStoragePlatform(), disk } })).rejects.toMatchObject({
      name: 'InspectionRefused',
      reason: 'no-room',
      message: expect.stringMatching(
        /n1: LevelDB writes .* shard-0 .* no space for it in .*scratch. Set TMPDIR to a folder/,
      ),
    });
    expect(await readdir(folder)).toEqual(['n1']);
  });

  it('finds a damaged copy of the term and vote', async () => {
    await writeReplicaContent(directory, { backend: 'files' });
    const file = join(directory, 'hard-state-1');
    await writeFile(file, (await readFile(file)).fill(0xff, 0, 16));
    expect((await inspect()).findings).toMatchObject([
      { file: 'hard-state-1', what: expect.stringContaining('in slot 0 is damaged') },
    ]);
  });

  it('names the blocks that are missing from the middle of a log', async () => {
    const instance = await fileStorage({ directory }).open({ id: 'n1' });
    const log = await instance.openLog('a');
    for (const index of [1, 2, 3]) {
      const entries = [commandEntry(index, 1, Buffer.from(`command ${index}`))];
      await log.write(
        index === 1 ? firstWrite(1, entries) : { writeId: { boot: 1, sequence: index }, entries },
      );
    }
    await instance.close();
    const file = join(directory, 'shard-0', '000000000001.blocks');
    const bytes = await readFile(file);
    bytes.write('X', bytes.indexOf('command 2'));
    await writeFile(file, bytes);
    // One finding reports the bytes of the block, and one the hole in the log.
    const blocks = { from: 2, to: 2 };
    expect((await inspect()).findings).toMatchObject([{ blocks }, { blocks }]);
  });

  it('lists the groups of a host in the order of their names', () => {
    expect([...liveGroups(['b', 'c', 'a'], new LogRecords()).keys()]).toEqual(['a', 'b', 'c']);
  });

  it('finds a block that has valid checksums but cannot be decoded', async () => {
    await writeReplicaContent(directory, { backend: 'files' });
    const found = await readIdentity(nodeDisk(), directory);
    const seed = crc32(Buffer.from(found.kind === 'found' ? found.identity.incarnation : '', 'latin1'));
    const path = join(directory, 'shard-1', '000000000001.blocks');
    const bytes = await readFile(path);
    const parsed = parseHeader(bytes, seed);
    if (!parsed.valid) throw new Error(parsed.reason);
    const controller = parsed.length + parsed.header.bodyLength;
    bytes.fill(7, parsed.length, controller);
    const bodyChecksum = crc32(bytes.subarray(parsed.length, controller));
    writeHeader(bytes, { ...parsed.header, bodyChecksum }, seed);
    await writeFile(path, bytes);
    const { findings, groups } = await inspect();
    expect(groups.map(({ verdict }) => verdict)).toEqual(['clean', 'clean', 'clean']);
    const { group, firstIndex, entryCount, number } = parsed.header;
    expect(findings).toMatchObject([
      {
        kind: 'damage',
        shard: 1,
        group,
        blocks: { from: number, to: number },
        entries: { from: firstIndex, to: firstIndex + entryCount - 1 },
        what: expect.stringContaining('cannot be decoded'),
      },
    ]);
    expect(
      (await inspectDirectory(directory, { platform: nodeStoragePlatform(), scratch, decode: false }))
        .findings,
    ).toEqual([]);
  });
});

describe('the read-only view of a disk that offline inspection uses', () => {
  it('reads existing files, presents a file that would be created as empty, and refuses every change', async () => {
    await writeFile(join(folder, 'f'), 'kept');
    const disk = readOnlyDisk(nodeDisk());
    const file = await disk.open(join(folder, 'f'), { create: true });
    expect(Buffer.from(await file.read(0, 9)).toString()).toBe('kept');
    for (const change of [
      () => file.write(0, Buffer.from('x')),
      () => file.append(Buffer.from('x')),
      () => file.truncate(0),
      () => disk.remove(join(folder, 'f')),
      () => disk.rename(join(folder, 'f'), join(folder, 'g')),
      () => disk.makeDirectory(join(folder, 'd')),
      () => disk.removeDirectory(folder),
    ])
      await expect(change()).rejects.toThrow('cannot be modified: the disk is read-only');
    await file.sync();
    await file.close();
    const created = await disk.open(join(folder, 'g'), { create: true });
    expect([await created.size(), await created.read(0, 5)]).toEqual([0, new Uint8Array(0)]);
    await created.close();
    await expect(disk.open(join(folder, 'g'))).rejects.toMatchObject({ code: 'ENOENT' });
    expect(await readdir(folder)).toEqual(['f']);
    expect(await readFile(join(folder, 'f'), 'utf8')).toBe('kept');
  });
});

/** Wraps a disk so that appending to any file under `full` fails with ENOSPC. */
function fullAt(disk: Disk, full: string): Disk {
  return {
    ...disk,
    async open(path, options) {
      const file = await disk.open(path, options);
      if (!path.startsWith(full)) return file;
      return {
        size: () => file.size(),
        read: (offset, length) => file.read(offset, length),
        append: async () => {
          throw Object.assign(new Error('ENOSPC: no space left on device, write'), { code: 'ENOSPC' });
        },
        write: (offset, data) => file.write(offset, data),
        truncate: (length) => file.truncate(length),
        sync: () => file.sync(),
        close: () => file.close(),
      };
    },
  };
}
