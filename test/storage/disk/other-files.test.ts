import { mkdir, readdir, readFile, rename, rm, symlink, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { beforeEach, describe, expect, it } from 'vitest';
import { adoptGroup } from '../../../src/host/adopt-group.ts';
import { GroupRegistry } from '../../../src/host/group-registry.ts';
import { emptyConfiguration } from '../../../src/raft/membership/configuration.ts';
import { fileStorage, restoreBackup, type StorageOpenRequest } from '../../../src/storage-api/index.ts';
import { temporaryFolder } from '../../support/folders.ts';
import { backupOf } from '../offline/replicas.ts';

let home: string;
beforeEach(() => {
  home = temporaryFolder();
});

const open = (request: Partial<StorageOpenRequest> = {}, directory = 'data') =>
  fileStorage({ directory: join(home, directory) }).open({ id: 'n1', ...request });
const namesIn = async (folder: string): Promise<string[]> => (await readdir(join(home, folder))).sort();

/** Writes files whose content is their own path. */
async function put(...paths: string[]): Promise<void> {
  for (const path of paths) {
    await mkdir(dirname(join(home, path)), { recursive: true });
    await writeFile(join(home, path), path);
  }
}

async function expectUnchanged(...paths: string[]): Promise<void> {
  for (const path of paths) expect(await readFile(join(home, path), 'utf8')).toBe(path);
}

/** Creates a storage as a replica leaves it after its first run, and returns its incarnation. */
async function usedStorage(directory = 'data'): Promise<string> {
  const instance = await open({}, directory);
  await instance.adoptCluster('00000000000000aa');
  const log = await instance.openLog('orders');
  const voters = [{ id: 'n1', address: 'n1', incarnation: instance.identity.incarnation }];
  const floor = { index: 3, term: 1, configuration: { ...emptyConfiguration, id: '1.1', voters } };
  await log.write({ writeId: { boot: 1, sequence: 1 }, hardState: { term: 1, votedFor: null }, entries: [] });
  await instance.snapshots('orders').write(floor, [Buffer.from('state')]);
  await log.write({ writeId: { boot: 1, sequence: 2 }, entries: [], floor });
  await instance.close();
  return instance.identity.incarnation;
}

describe('files in a data directory that are not part of the storage', () => {
  it('survive a wipe', async () => {
    const others = [
      'state.db',
      'floor-plan.pdf',
      'floor-2/plan',
      'snapshots-old/monday.backup',
      'snapshots-1.tar',
    ];
    const paths = [...others, 'snapshots-orders/notes'].map((name) => `data/${name}`);
    await put(...paths);
    await (await open({ forget: await usedStorage() })).close();
    await expectUnchanged(...paths);
    expect(await namesIn('data/snapshots-orders')).toEqual(['notes']);
    expect(await namesIn('data')).not.toContain('floor-orders');
  });

  it('survive the clean-up of unfinished snapshots, and the deletion of a log', async () => {
    await usedStorage();
    await put('data/snapshots-orders/state.new');
    const instance = await open({ isShared: true });
    await instance.snapshots('orders').latest();
    await instance.deleteLog?.('orders', () => {});
    await instance.close();
    expect(await namesIn('data/snapshots-orders')).toEqual(['state.new']);
  });

  it('survive the repair of a damaged lock', async () => {
    await usedStorage();
    await put('data/lock/CURRENT', 'data/lock/notes');
    await (await open()).close();
    await expectUnchanged('data/lock/notes');
  });

  it('are not overwritten by a new storage, even if one is named `mark`', async () => {
    await put('data/mark');
    await expect(open()).rejects.toThrow('the identity file is missing, but the file mark holds data');
    await expectUnchanged('data/mark');
  });

  it('stay in quarantine through a later one, even if one is named `identity`', async () => {
    await put('data/identity');
    await (await open({ putAside: true })).close();
    await writeFile(join(home, 'data/identity'), 'damaged');
    await (await open({ putAside: true })).close();
    expect(await readFile(join(home, 'data/damaged-1/identity'), 'utf8')).toBe('data/identity');
  });
});

it('snapshots whose storage is otherwise lost are quarantined, instead of being taken over by a new storage', async () => {
  await usedStorage('old');
  const snapshots = await namesIn('old/snapshots-orders');
  await mkdir(join(home, 'data'));
  await rename(join(home, 'old/snapshots-orders'), join(home, 'data/snapshots-orders'));
  await expect(open()).rejects.toThrow(`but the file snapshots-orders/${snapshots[0]} holds data`);
  await (await open({ putAside: true })).close();
  expect(await namesIn('data/damaged-1/snapshots-orders')).toEqual(snapshots);
});

it.each([
  { backend: 'files', file: 'identity' },
  { backend: 'level', file: 'shard-0/CURRENT' },
] as const)(
  'a storage with a damaged $file is refused while ten quarantine folders exist',
  async ({ backend, file }) => {
    const storage = fileStorage({ directory: join(home, 'data'), backend });
    await (await storage.open({ id: 'n1' })).close();
    const paths = [`data/${file}`, ...Array.from({ length: 10 }, (_, at) => `data/damaged-${at + 1}/mark`)];
    await put(...paths);
    const request = { id: 'n1', putAside: true } as const;
    await expect(storage.open(request)).rejects.toMatchObject({
      reason: 'damaged',
      message: expect.stringContaining('already has 10 folders'),
    });
    await expectUnchanged(...paths);
    await rm(join(home, 'data/damaged-3'), { recursive: true });
    await (await storage.open(request)).close();
  },
);

describe('adoptGroup', () => {
  async function createHost(directory: string): Promise<void> {
    const host = await open({ isShared: true }, directory);
    const registry = await GroupRegistry.open(host);
    await registry.append([
      { group: 'users', log: 'users', use: 'live', incarnation: null, clusterId: 'aa' },
    ]);
    await registry.close();
    await host.close();
  }

  it('deletes only the storage in its source directory', async () => {
    await writeFile(join(home, 'backup'), backupOf('the state', { group: 'orders' }));
    const members = [{ id: 'n1', address: 'n1' }];
    await restoreBackup({ backup: join(home, 'backup'), out: join(home, 'made'), members });
    const others = ['made/n1/monday.backup', 'made/n1.partial/notes', 'certs/ca.key'];
    await put(...others);
    await symlink(join(home, 'certs'), join(home, 'made/n1/certs'), 'junction');
    await createHost('made/n1/host');
    await adoptGroup({ made: join(home, 'made/n1'), into: join(home, 'made/n1/host') });
    await expectUnchanged(...others);
    expect(await namesIn('made')).toEqual(['n1', 'n1.partial']);
    expect(await namesIn('made/n1')).toEqual(['.gitignore', 'certs', 'host', 'monday.backup']);
  });

  it('refuses the directory of a replica that has run once', async () => {
    await usedStorage();
    await createHost('host');
    await expect(adoptGroup({ made: join(home, 'data'), into: join(home, 'host') })).rejects.toMatchObject({
      reason: 'wrong-options',
      message: expect.stringContaining('a replica has run on'),
    });
    expect(await namesIn('data')).toContain('identity');
  });
});
