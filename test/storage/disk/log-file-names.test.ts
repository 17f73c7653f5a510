import { describe, expect, it } from 'vitest';
import { foldName, type NameFolding } from '../../../src/platform/file-names.ts';
import { emptyConfiguration as configuration } from '../../../src/raft/membership/configuration.ts';
import { nodeStoragePlatform } from '../../../src/storage/disk/storage-platform.ts';
import { fileStorage, type StorageInstance } from '../../../src/storage/index.ts';
import { writeNewCluster } from '../../../src/storage/offline/new-cluster.ts';
import { MemoryDisk } from './memory-disk.ts';

const exact = { ignoresCase: false, ignoresTrailingDots: false };
const folding = { ignoresCase: true, ignoresTrailingDots: true };
const logs = ['Orders', 'orders', 'ORDERS', 'Orders.', 'users.'];

function open(disk: MemoryDisk, rules: NameFolding): Promise<StorageInstance> {
  const platform = {
    ...nodeStoragePlatform(),
    disk: Object.assign(disk, { nameFolding: async () => rules }),
  };
  return fileStorage({ directory: '/data', platform }).open({ id: 'a', isShared: true });
}

/** Gives each log a snapshot and a floor, at an index that is its position in `logs`. */
async function fill(storage: StorageInstance, names: readonly string[]): Promise<void> {
  for (const name of names) {
    const log = await storage.openLog(name);
    const writeId = (sequence: number) => ({ boot: storage.identity.boot, sequence });
    const floor = { index: logs.indexOf(name) + 1, term: 1, configuration };
    await log.write({ writeId: writeId(1), hardState: { term: 1, votedFor: null }, entries: [] });
    await storage.snapshots(name).write(floor, [Buffer.from(name)]);
    await log.write({ writeId: writeId(2), entries: [], floor });
  }
}

async function diskWithLogs(rules: NameFolding): Promise<MemoryDisk> {
  const disk = new MemoryDisk();
  // The last logs are added after a restart, when only the listing shows which names are taken.
  for (const names of [logs.slice(0, 2), logs.slice(2)]) {
    const storage = await open(disk, rules);
    await fill(storage, names);
    await storage.close();
  }
  return disk;
}

async function stemsOf(disk: MemoryDisk, prefix: string): Promise<string[]> {
  const names = await disk.list('/data');
  return names.filter((name) => name.startsWith(prefix)).map((name) => name.slice(prefix.length));
}

describe('the files of logs with similar names', () => {
  it.each(['floor-', 'snapshots-'])(
    'are named as in earlier releases where that is safe: %s',
    async (prefix) => {
      expect(await stemsOf(await diskWithLogs(exact), prefix)).toEqual([...logs].sort());
      const stems = await stemsOf(await diskWithLogs(folding), prefix);
      expect(stems).toEqual(['ORDERS+3f', 'Orders', 'Orders.+40', 'orders+0', 'users.+0']);
      expect(new Set(stems.map((stem) => foldName(stem))).size).toBe(logs.length);
    },
  );

  it.each([folding, exact])('are found again, in any order and on any file system: %j', async (rules) => {
    const storage = await open(await diskWithLogs(folding), rules);
    for (const [position, name] of [...logs.entries()].reverse()) {
      expect((await storage.snapshots(name).latest())?.index).toBe(position + 1);
      expect((await storage.openLog(name)).recovered.floor.index).toBe(position + 1);
    }
    await storage.close();
  });

  it('are deleted only with their own log, which frees their names', async () => {
    const disk = new MemoryDisk();
    const storage = await open(disk, folding);
    await fill(storage, ['Orders', 'orders']);
    await new Promise<void>((onErased) => storage.deleteLog?.('Orders', onErased));
    await fill(storage, ['ORDERS']);
    await storage.close();
    for (const prefix of ['floor-', 'snapshots-'])
      expect(await stemsOf(disk, prefix)).toEqual(['ORDERS', 'orders+0']);
  });
});

it('a new cluster is refused if two member ids name the same directory', async () => {
  const disk = new MemoryDisk();
  const list = disk.list.bind(disk);
  disk.list = (path) => list(path.toLowerCase());
  const members = ['a', 'A'].map((id) => ({ id, address: id }));
  const writing = writeNewCluster(
    { group: 'default', term: 1, snapshot: null, async *entries() {} },
    { folder: '/out', members, backend: 'files', shards: 1, platform: { ...nodeStoragePlatform(), disk } },
  );
  await expect(writing).rejects.toMatchObject({ reason: 'wrong-options' });
});
