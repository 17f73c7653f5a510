import { describe, expect, it } from 'vitest';
import { SimulatedDevice } from '../../../../lab/worlds/world/simulated/disk/device.ts';
import { SimulatedDisk } from '../../../../lab/worlds/world/simulated/disk/disk.ts';
import { SimulatedProcess } from '../../../../lab/worlds/world/simulated/engine/process.ts';
import { Simulation } from '../../../../lab/worlds/world/simulated/engine/simulation.ts';
import type { Disk } from '../../../../src/platform/disk.ts';
import type { SnapshotMeta } from '../../../../src/storage/contract.ts';
import { SnapshotFiles } from '../../../../src/storage/disk/snapshots/snapshot-files.ts';
import { SnapshotDamaged, SnapshotMismatch, StorageFailed } from '../../../../src/storage/errors.ts';
import { configurationOf } from '../../../support/entries.ts';
import { rejectionOf } from '../../../support/failures.ts';
import { MemoryDisk } from '../memory-disk.ts';

const seed = 7;
const configuration = configurationOf([{ id: 'n1', incarnation: '0123456789abcdef', address: 'host:1' }]);

const snapshotsOn = (disk: Disk, directory = '/data/snapshots-a'): SnapshotFiles =>
  new SnapshotFiles(disk, { directory, seed, failure: () => null });

const at = (index: number) => ({ index, term: 1, configuration });
const stateAt = (index: number): string => `the state as of ${index}: ${'.'.repeat(100)}`;
const chunksAt = (index: number): Uint8Array[] => {
  const state = Buffer.from(stateAt(index));
  return [state.subarray(0, 10), state.subarray(10)];
};

/** Returns the index of the latest snapshot, or 0 if there is none, after checking its content. */
async function latestOn(snapshots: SnapshotFiles): Promise<number> {
  const meta = await snapshots.latest();
  if (meta === null) return 0;
  const content = await snapshots.read(meta, { offset: 0, length: meta.size });
  expect(Buffer.from(content).toString()).toBe(stateAt(meta.index));
  expect(meta.configuration).toEqual(configuration);
  return meta.index;
}

const folder = '/data/snapshots-a';
const namesOn = (disk: MemoryDisk): string[] =>
  [...disk.files.keys()].map((path) => path.slice(folder.length + 1));
const pathOf = (disk: MemoryDisk, index: number): string =>
  [...disk.files.keys()].find((path) => path.includes(`/${String(index).padStart(16, '0')}-`)) ?? '';

/** Returns a disk with snapshots at indexes 1 and 2. */
async function written(): Promise<MemoryDisk> {
  const disk = new MemoryDisk();
  await disk.makeDirectory('/data');
  for (const index of [1, 2]) await snapshotsOn(disk).write(at(index), chunksAt(index));
  return disk;
}

describe('a snapshot on disk', () => {
  it('is closed once and then deleted if its storage closes while it waits for a chunk', async () => {
    const disk = await written();
    const steps: string[] = [];
    const [open, remove] = [disk.open.bind(disk), disk.remove.bind(disk)];
    disk.open = async (path, options) => ({
      ...(await open(path, options)),
      close: async () => void steps.push('close'),
    });
    disk.remove = (path) => remove(path).then(() => void steps.push('remove'));
    let failure: StorageFailed | null = null;
    const snapshots = new SnapshotFiles(disk, { directory: folder, seed, failure: () => failure });
    async function* interrupted() {
      yield* chunksAt(3);
      steps.length = 0;
      failure = new StorageFailed('the storage is closed');
      await snapshots.close();
    }
    await expect(snapshots.write(at(3), interrupted())).rejects.toThrow('the storage is closed');
    expect(steps).toEqual(['close', 'remove']);
    expect(pathOf(disk, 3)).toBe('');
  });

  it('causes no failure if another program deletes it just as compaction does', async () => {
    const disk = await written();
    const snapshots = snapshotsOn(disk);
    await snapshots.latest();
    expect(namesOn(disk)).toHaveLength(2);
    const remove = disk.remove.bind(disk);
    disk.remove = (path) => remove(path).then(() => remove(path));
    await snapshots.dropBelow(2);
    expect(namesOn(disk)).toHaveLength(1);
    expect(await latestOn(snapshots)).toBe(2);
  });

  it('is skipped by `latest` if any byte of its metadata or content is flipped, but not if a byte of its unused padding is', async () => {
    const disk = await written();
    const length = disk.files.get(pathOf(disk, 2))?.length ?? 0;
    const contentAt = length - stateAt(2).length;
    const offsets = Array.from({ length }, (_, offset) => offset).filter(
      (offset) => offset < 400 || offset >= contentAt || offset % 4096 === 0,
    );
    const found: Record<number, number> = { 1: 0, 2: 0 };
    for (const offset of offsets) {
      const copy = new MemoryDisk(disk);
      const bytes = copy.files.get(pathOf(disk, 2)) ?? Buffer.alloc(0);
      bytes.writeUInt8(bytes.readUInt8(offset) ^ (1 << (offset % 8)), offset);
      const latest = await latestOn(snapshotsOn(copy));
      if (offset < 12 || offset >= contentAt) expect(latest, `byte ${offset}`).toBe(1);
      found[latest] = (found[latest] ?? 0) + 1;
    }
    // Flips in the record and the content reject snapshot 2. Flips in the padding between them are harmless.
    expect(found[1]).toBeGreaterThan(stateAt(2).length + 200);
    expect(found[2]).toBeGreaterThan(10);
    expect(Object.keys(found)).toEqual(['1', '2']);
  });

  it('is skipped by `latest` if its file is truncated', async () => {
    const disk = await written();
    const length = disk.files.get(pathOf(disk, 2))?.length ?? 0;
    for (const left of [0, 1, 11, 12, 100, 65_535, 65_536, 65_537, length - 1]) {
      const copy = new MemoryDisk(disk);
      copy.files.set(pathOf(disk, 2), Buffer.from(disk.files.get(pathOf(disk, 2))?.subarray(0, left) ?? []));
      expect(await latestOn(snapshotsOn(copy)), `${left} bytes`).toBe(1);
    }
  });

  it('is ignored if it has the wrong file name or belongs to another storage', async () => {
    const disk = await written();
    await disk.rename(
      pathOf(disk, 2),
      `${folder}/${'9'.padStart(16, '0')}-${'1'.padStart(16, '0')}.snapshot`,
    );
    expect(await latestOn(snapshotsOn(disk))).toBe(1);
    const foreign = new SnapshotFiles(disk, { directory: folder, seed: seed + 1, failure: () => null });
    expect(await foreign.latest()).toBeNull();
  });

  it('is still found if an interrupted write left a temporary file next to it, and that file is deleted', async () => {
    const disk = await written();
    const leftover = `${pathOf(disk, 2).replace(/\d{16}-/, '0000000000000003-')}.1.new`;
    disk.files.set(leftover, Buffer.from(disk.files.get(pathOf(disk, 2)) ?? []));
    const snapshots = snapshotsOn(disk);
    expect(await latestOn(snapshots)).toBe(2);
    expect(namesOn(disk).filter((name) => name.endsWith('.new'))).toEqual([]);
    await snapshots.write(at(3), chunksAt(3));
    expect(await latestOn(snapshotsOn(disk))).toBe(3);
  });

  it('that is corrupted after verification fails only reads near the damage, and is then skipped by `latest`', async () => {
    const disk = await written();
    const content = Buffer.alloc(200_000, 'abc');
    const snapshots = snapshotsOn(disk);
    const meta = await snapshots.write(at(3), [content.subarray(0, 70_000), content.subarray(70_000)]);
    const file = disk.files.get(pathOf(disk, 3));
    if (file === undefined) throw new Error('no file');
    const contentAt = file.length - content.length;
    file[contentAt + 140_000] = (file[contentAt + 140_000] ?? 0) ^ 1;
    const read = (offset: number, length: number): Promise<Uint8Array> =>
      snapshots.read(meta, { offset, length });
    for (const [offset, length] of [
      [0, 1],
      [65_530, 12],
      [1, 131_071],
      [196_608, 3_392],
      [199_999, 1],
    ] as const) {
      expect(Buffer.compare(await read(offset, length), content.subarray(offset, offset + length))).toBe(0);
    }
    for (const [offset, length] of [
      [140_000, 1],
      [131_072, 1],
      [0, 200_000],
      [131_000, 100],
      [196_000, 1_000],
    ] as const) {
      await expect(read(offset, length)).rejects.toThrow(SnapshotDamaged);
    }
    // Snapshot 1 was retained as the oldest at or above the compaction point.
    expect(await latestOn(snapshots)).toBe(1);
    // A new snapshot with the same index replaces the damaged one.
    const rewritten = await snapshots.write(at(3), [content]);
    expect((await snapshots.read(rewritten, { offset: 140_000, length: 5 })).length).toBe(5);
  });

  it('fails reads with StorageFailed if it shrinks, and with SnapshotMismatch if it disappears', async () => {
    const disk = await written();
    const snapshots = snapshotsOn(disk);
    const meta = (await snapshots.latest()) as SnapshotMeta;
    disk.files.set(pathOf(disk, 2), Buffer.alloc(65_600));
    const short = snapshots.read(meta, { offset: 0, length: meta.size });
    await expect(short).rejects.toThrow(/ends before byte/);
    await expect(short).rejects.toThrow(StorageFailed);
    disk.files.delete(pathOf(disk, 2));
    const gone = snapshots.read(meta, { offset: 0, length: 1 });
    await expect(gone).rejects.toThrow(SnapshotMismatch);
  });

  it('is deleted only once a newer one is verified, and never while it is the oldest at or above the compaction point', async () => {
    const disk = await written();
    const snapshots = snapshotsOn(disk);
    const indexes = (): number[] => namesOn(disk).map((name) => Number(name.slice(0, 16)));
    await expect(snapshots.write(at(3), chunksAt(3), { size: 1, digest: '' })).rejects.toThrow(
      SnapshotMismatch,
    );
    expect(indexes()).toEqual([1, 2]);
    await snapshots.write(at(5), chunksAt(5));
    expect(indexes()).toEqual([1, 5]);
    await snapshots.dropBelow(6);
    expect(indexes()).toEqual([1, 5]);
    await snapshots.write(at(6), chunksAt(6));
    expect(indexes()).toEqual([6]);
    for (const index of [7, 8, 9]) await snapshots.write(at(index), chunksAt(index));
    expect(indexes()).toEqual([6, 9]);
    await snapshots.dropBelow(9);
    expect(indexes()).toEqual([9]);
    expect(await latestOn(snapshotsOn(disk))).toBe(9);
  });

  it('cannot be protected from deletion once that has started: `hold` rejects with SnapshotMismatch', async () => {
    const disk = new MemoryDisk();
    await disk.makeDirectory('/data');
    const snapshots = snapshotsOn(disk);
    const meta = await snapshots.write(at(1), chunksAt(1));
    await snapshots.write(at(3), chunksAt(3));
    const remove = disk.remove.bind(disk);
    let resume = (): void => {};
    const begun = new Promise<void>((resolve) => {
      disk.remove = async (path) => {
        resolve();
        await new Promise<void>((open) => {
          resume = open;
        });
        await remove(path);
      };
    });
    const dropping = snapshots.dropBelow(3);
    await begun;
    disk.remove = remove;
    const holding = snapshots.hold(meta);
    const refused = expect(holding).rejects.toThrow(SnapshotMismatch);
    // Give `hold` enough time to find the file, which still exists.
    for (let turn = 0; turn < 100; turn += 1) await Promise.resolve();
    resume();
    await dropping;
    await refused;
  });

  it('is kept if a newer snapshot fails verification after being written', async () => {
    const disk = await written();
    const snapshots = snapshotsOn(disk);
    let before: string[] = [];
    disk.rename = async (from, to) => {
      disk.files.set(to, Buffer.from('nothing good'));
      disk.files.delete(from);
      before = namesOn(disk);
    };
    await expect(snapshots.write(at(3), chunksAt(3))).rejects.toThrow(/does not read back/);
    expect(before).toHaveLength(3);
    expect(namesOn(disk)).toEqual(before);
    expect(await latestOn(snapshotsOn(disk))).toBe(2);
  });
});

describe('a disk that fails while a snapshot is written', () => {
  it('leaves the previous or the new snapshot intact, whichever write, sync or rename fails', async () => {
    const healthy = await written();
    const before = healthy.changes;
    await snapshotsOn(healthy).write(at(3), chunksAt(3));
    const changes = healthy.changes - before;
    expect(changes).toBeGreaterThan(7);
    let refused = 0;
    for (let change = 1; change <= changes; change += 1) {
      const disk = await written();
      disk.failAt(disk.changes + change, 'EIO');
      const snapshots = snapshotsOn(disk);
      const failure = await rejectionOf(snapshots.write(at(3), chunksAt(3)));
      if (failure !== null) {
        refused += 1;
        expect(failure).toBeInstanceOf(StorageFailed);
        expect((failure as Error).message).toContain('EIO');
      }
      const left = new MemoryDisk(disk);
      expect([failure === null ? 3 : 2, 3], `change ${change}`).toContain(await latestOn(snapshotsOn(left)));
      expect([failure === null ? 3 : 2, 3], `change ${change}`).toContain(await latestOn(snapshots));
      await snapshots.write(at(4), chunksAt(4));
      expect(namesOn(disk).filter((name) => name.endsWith('.new'))).toEqual([]);
      expect(await latestOn(snapshotsOn(disk)), `change ${change}`).toBe(4);
    }
    expect(refused).toBe(changes);
  });

  it('makes `latest` sync the folder before returning a snapshot whose rename was not synced', async () => {
    const disk = await written();
    let renamed = false;
    const { rename, syncDirectory } = disk;
    disk.rename = (from, to) => {
      renamed = true;
      return rename.call(disk, from, to);
    };
    disk.syncDirectory = async (directory) => {
      if (renamed) throw Object.assign(new Error('EIO: the folder'), { code: 'EIO' });
      await syncDirectory.call(disk, directory);
    };
    const failing = snapshotsOn(disk);
    await expect(failing.write(at(3), chunksAt(3))).rejects.toThrow(/syncing the folder failed: EIO/);
    await expect(failing.latest()).rejects.toThrow(/syncing the folder failed: EIO/);
    renamed = false;
    expect(await latestOn(failing)).toBe(3);
  });
});

describe('a crash while snapshots are being written', () => {
  it('leaves an intact latest snapshot that is at least as new as the last acknowledged one', async () => {
    const counts = { told: 0, 'newer than told': 0, none: 0, stops: 0 };
    for (let run = 1; run <= 150; run += 1) {
      const simulation = new Simulation({ seed: run });
      const random = simulation.random.stream('snapshots');
      const device = new SimulatedDevice({ simulation, name: 'n1', random: random.stream('device') });
      const disk = new SimulatedDisk(device);
      let told = 0;
      let next = 1;
      for (let processNumber = 0; processNumber < 4; processNumber += 1) {
        const process = new SimulatedProcess(simulation, `life ${processNumber}`);
        const processDisk = disk.forProcess(process);
        let error: unknown;
        const runProcess = async (): Promise<void> => {
          await processDisk.makeDirectory('/data');
          await processDisk.syncDirectory('/');
          const snapshots = snapshotsOn(processDisk);
          const latest = await latestOn(snapshots);
          if (latest < told)
            throw new Error(`run ${run}: found snapshot ${latest}, but ${told} was acknowledged`);
          counts[latest === 0 ? 'none' : latest > told ? 'newer than told' : 'told'] += 1;
          // Once `latest` has returned a snapshot, a compaction may rely on it, so it counts as acknowledged.
          told = latest;
          for (;;) {
            const index = next;
            next += 1;
            await snapshots.write(at(index), chunksAt(index));
            told = index;
            if (random.chance(500)) await snapshots.dropBelow(index);
          }
        };
        runProcess().catch((thrown: unknown) => {
          error = thrown;
        });
        const stopAtUs = simulation.nowUs + random.integer(0, 15_000);
        await simulation.run({ atUs: stopAtUs, when: () => error !== undefined });
        if (error !== undefined) throw error;
        counts.stops += 1;
        process.kill();
        disk.crash({ power: random.chance(700) });
      }
    }
    console.log(counts);
    expect(counts.told).toBeGreaterThan(100);
    expect(counts['newer than told']).toBeGreaterThan(10);
  });
});

it('a snapshot whose verification was put off is still verified after a newer one has been written', async () => {
  const disk = await written();
  const bytes = disk.files.get(pathOf(disk, 2)) as Buffer;
  bytes[bytes.length - 1] ^= 1;
  const snapshots = snapshotsOn(disk);
  const meta = (await snapshots.latest({ coveredIndex: 2 })) as SnapshotMeta;
  // An empty read keeps the snapshot from being deleted, and verifies nothing.
  await snapshots.read(meta, { offset: 0, length: 0 });
  await snapshots.write(at(3), chunksAt(3));
  await expect(snapshots.read(meta, { offset: 0, length: meta.size })).rejects.toThrow(SnapshotDamaged);
});
