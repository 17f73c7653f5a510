import { expect, it } from 'vitest';
import { adoptGroup } from '../../../src/host/adopt-group.ts';
import { GroupRegistry } from '../../../src/host/group-registry.ts';
import type { RaftHost } from '../../../src/index.ts';
import { emptyConfiguration } from '../../../src/raft/membership/configuration.ts';
import { restoreGroup } from '../../../src/service/backup/single-group.ts';
import { nodeStoragePlatform } from '../../../src/storage/disk/storage-platform.ts';
import { inspectDirectory } from '../../../src/storage/offline/inspection.ts';
import {
  fileStorage,
  recoverCluster,
  type StorageInstance,
  type StoragePlatform,
} from '../../../src/storage-api/index.ts';
import { Machine } from '../../storage/disk/machine.ts';
import { MemoryDisk } from '../../storage/disk/memory-disk.ts';
import { backupOf } from '../../storage/offline/replicas.ts';
import { bytesOf } from '../../support/chunks.ts';
import { putFile } from '../../support/rebuilding.ts';
import { leaderOf } from '../../support/replicas.ts';
import { type Node, SimulatedHosts } from '../../support/simulated-hosts.ts';

const memberOf = (id: string) => ({ id, address: id });

/** Copies a folder from one simulated machine to another. */
function copyFolder(world: SimulatedHosts, folder: string, [from, to]: readonly [string, string]): void {
  if (from === to) return;
  world.machine(to).kill();
  const [source, target] = [world.machine(from).disk.copy(), world.machine(to).disk.copy()];
  const isWithin = (path: string): boolean => path === folder || path.startsWith(`${folder}/`);
  const parents = folder
    .split('/')
    .slice(1, -1)
    .map((_, i, names) => `/${names.slice(0, i + 1).join('/')}`);
  world.machine(to).disk.replace({
    folders: [...new Set([...target.folders, ...parents, ...source.folders.filter(isWithin)])],
    files: [...target.files, ...source.files.filter(([path]) => isWithin(path))],
  });
}

const hostsOf = (world: SimulatedHosts, ids: readonly string[]): Promise<RaftHost[]> =>
  ids.reduce<Promise<RaftHost[]>>(
    async (before, id) => [...(await before), await world.host(id)],
    Promise.resolve([]),
  );

const closeAll = (world: SimulatedHosts, hosts: readonly RaftHost[]): Promise<unknown> =>
  world.settle(Promise.all(hosts.map((host) => host.close())));

/**
 * Reopens a group with its original bootstrap options, as after a restart. The existing log overrides them.
 */
async function reopen(world: SimulatedHosts, group: string, hosts: readonly RaftHost[]): Promise<Node[]> {
  return world.bootstrap(group, hosts);
}

it('one group can be restored from its backup without affecting the other groups', async () => {
  const world = new SimulatedHosts();
  const ids = ['n1', 'n2', 'n3'];
  const hosts = await hostsOf(world, ids);
  const [orders, users] = [await world.bootstrap('orders', hosts), await world.bootstrap('users', hosts)];
  await world.settle(leaderOf(orders).propose(5));
  const backup = await world.settle(bytesOf(leaderOf(orders).backup()));
  await world.settle(leaderOf(orders).propose(100));
  await world.settle(leaderOf(users).propose(7));
  const before = users.map((node) => node.status());
  await closeAll(world, hosts);

  world.machine('n1').kill();
  putFile(world.machine('n1'), '/monday.backup', backup);
  const restored = await world.settle(
    restoreGroup({
      backup: '/monday.backup',
      out: '/restored',
      members: ids.map(memberOf),
      platform: world.machine('n1').platform(),
    }),
  );
  for (const id of ids) {
    const made = `/restored/${id}`;
    copyFolder(world, made, ['n1', id]);
    const platform = world.machine(id).platform();
    const refused = adoptGroup({ made, into: '/data', platform });
    await expect(world.settle(refused)).rejects.toThrow('/data already holds group orders');
    const adopted = await world.settle(adoptGroup({ made, into: '/data', replace: true, platform }));
    expect(adopted).toEqual({ group: 'orders', id, clusterId: restored.clusterId, hasReplaced: true });
    expect(
      world
        .machine(id)
        .disk.copy()
        .files.some(([path]) => path.startsWith(made)),
    ).toBe(false);
  }
  const reading = { platform: world.machine('n1').platform(), scratch: '/scratch', decode: true };
  const { groups, findings } = await world.settle(inspectDirectory('/data', reading));
  expect(findings).toEqual([]);
  expect(groups.map(({ group, record }) => [group, record?.group, record?.use])).toEqual([
    ['kontiki.groups', undefined, undefined],
    ['orders', 'orders', 'gone'],
    [expect.stringMatching(/^orders\.[0-9a-f]{16}$/), 'orders', 'live'],
    ['users', 'users', 'live'],
  ]);

  const again = await hostsOf(world, ids);
  const [ordersNow, usersNow] = [await reopen(world, 'orders', again), await reopen(world, 'users', again)];
  expect(await world.settle(leaderOf(ordersNow).read('total'))).toBe(5);
  expect(await world.settle(leaderOf(ordersNow).propose(1))).toBe(6);
  expect(ordersNow.map((node) => node.status().clusterId)).toEqual(ids.map(() => restored.clusterId));
  expect(await world.settle(leaderOf(usersNow).read('total'))).toBe(7);
  for (const [i, node] of usersNow.entries()) {
    const { clusterId, incarnation } = before[i] ?? {};
    expect(node.status()).toMatchObject({ clusterId, incarnation });
  }
  await closeAll(world, again);
});

it('a group that lost its majority can be recovered onto other hosts without affecting the other groups on the surviving host', async () => {
  const world = new SimulatedHosts();
  const hosts = await hostsOf(world, ['n1', 'n2', 'n3', 'n4', 'n5']);
  const [n1, n2, n3, n4, n5] = hosts as [RaftHost, RaftHost, RaftHost, RaftHost, RaftHost];
  const [orders, users] = [
    await world.bootstrap('orders', [n1, n4, n5]),
    await world.bootstrap('users', [n1, n2, n3]),
  ];
  await world.settle(leaderOf(orders).propose(5));
  await world.settle(leaderOf(users).propose(7));
  await world.advance(200);
  await closeAll(world, [n4, n5, n1, n2]);

  const recover = (more: { readonly group?: string; readonly confirm?: string }) =>
    world.settle(
      recoverCluster({
        survivors: ['/data'],
        out: '/recovered',
        members: ['n1', 'n2'].map(memberOf),
        platform: world.machine('n1').platform(),
        ...more,
      }),
    );
  await expect(recover({})).rejects.toThrow(/several groups \(orders, users\); name .* --group/);
  await expect(recover({ group: 'others' })).rejects.toThrow('holds no data of group others');
  const { account } = await recover({ group: 'orders' });
  expect(account).toMatchObject({ group: 'orders', voters: { all: 3, surviving: 1 }, isQuorum: false });
  const { cluster } = await recover({ group: 'orders', confirm: account.phrase });
  for (const id of ['n1', 'n2']) {
    const made = `/recovered/${id}`;
    copyFolder(world, made, ['n1', id]);
    const adopted = adoptGroup({
      made,
      into: '/data',
      replace: id === 'n1',
      platform: world.machine(id).platform(),
    });
    expect((await world.settle(adopted)).hasReplaced).toBe(id === 'n1');
  }
  const again = await hostsOf(world, ['n1', 'n2']);
  const ordersNow = await reopen(world, 'orders', again);
  expect(leaderOf(ordersNow).status().clusterId).toBe(cluster?.clusterId);
  expect(await world.settle(leaderOf(ordersNow).propose(1))).toBe(6);
  const usersNow = await reopen(world, 'users', again);
  expect(await world.settle(leaderOf([...users, ...usersNow]).read('total'))).toBe(7);
  await closeAll(world, [...again, n3]);
});

it('a crash during adoptGroup leaves either the old or the new group, and the call can be repeated', async () => {
  const members = [memberOf('n1')];
  const seen = new Map<boolean, number>();
  for (let [events, isOver] = [0, false]; !isOver; events += 9) {
    const machine = new Machine({ seed: 3000 + events, backend: 'files' });
    const power = events % 2 > 0;
    const total = async (instance: StorageInstance, log: string): Promise<string> => {
      const snapshot = await instance.snapshots(log).latest();
      if (snapshot === null) return 'nothing';
      return Buffer.from(await instance.snapshots(log).read(snapshot, { offset: 0, length: 99 })).toString();
    };
    await machine.runProcess(
      async (storage, disk, platform) => {
        const file = await disk.open('/orders.backup', { create: true });
        await file.write(0, backupOf('the state', { group: 'orders' }));
        await file.sync();
        await file.close();
        await restoreGroup({ backup: '/orders.backup', out: '/made', members, platform });
        const instance = await storage.open({ id: 'n1', isShared: true });
        const registry = await GroupRegistry.open(instance);
        for (const group of ['orders', 'users']) {
          await registry.append([{ group, log: group, use: 'live', incarnation: null, clusterId: 'aa' }]);
          const log = await instance.openLog(group);
          const at = { index: 3, term: 1, configuration: emptyConfiguration };
          const hardState = { term: 1, votedFor: null };
          await log.write({ writeId: { boot: 1, sequence: 1 }, hardState, entries: [] });
          await instance.snapshots(group).write(at, [Buffer.from(`old ${group}`)]);
          await log.write({ writeId: { boot: 1, sequence: 2 }, entries: [], floor: at });
        }
        await instance.close();
      },
      { power: false },
    );
    const adopt = (platform: StoragePlatform) =>
      adoptGroup({ made: '/made/n1/', into: '/data/', replace: true, platform });
    isOver = await machine.runProcess(async (_storage, _disk, platform) => void (await adopt(platform)), {
      events,
      power,
    });
    await machine.runProcess(
      async (storage, disk, platform) => {
        const readOrders = async (): Promise<string> => {
          const instance = await storage.open({ id: 'n1', isShared: true });
          const log = (await GroupRegistry.open(instance)).find('orders')?.log ?? '';
          expect(await total(instance, 'users')).toBe('old users');
          const found = await total(instance, log);
          await instance.close();
          return found;
        };
        const found = await readOrders();
        const names = await disk.list('/made/n1').catch(() => ['']);
        const sourceRemains = names.includes('identity') || names.includes('adopted');
        expect(found).toBe(found === 'the state' || !names.includes('identity') ? 'the state' : 'old orders');
        seen.set(found === 'the state', (seen.get(found === 'the state') ?? 0) + 1);
        if (sourceRemains) await adopt(platform);
        expect(await readOrders()).toBe('the state');
      },
      { power: true },
    );
  }
  expect(seen.get(false)).toBeGreaterThan(10);
  expect(seen.get(true)).toBeGreaterThan(1);
});

it('adoptGroup removes the lock file of the source only after releasing it, as Windows requires', async () => {
  const disk = new MemoryDisk();
  const [lock, remove] = [disk.lock.bind(disk), disk.remove.bind(disk)];
  const held = new Set<string>();
  disk.lock = async (directory) => {
    const acquired = await lock(directory);
    const file = `${directory}/lock/LOCK`;
    await disk.makeDirectory(`${directory}/lock`);
    disk.files.set(file, Buffer.alloc(0));
    held.add(file);
    return { release: () => acquired.release().finally(() => held.delete(file)) };
  };
  disk.remove = (path) => (held.has(path) ? Promise.reject(new Error(`EBUSY: ${path}`)) : remove(path));
  const platform = { ...nodeStoragePlatform(), disk };
  const host = await fileStorage({ directory: '/data', platform }).open({ id: 'n1', isShared: true });
  const registry = await GroupRegistry.open(host);
  await registry.append([{ group: 'users', log: 'users', use: 'live', incarnation: null, clusterId: 'aa' }]);
  await host.close();
  disk.files.set('/backup', Buffer.from(backupOf('the state', { group: 'orders' })));
  await restoreGroup({ backup: '/backup', out: '/made', members: [memberOf('n1')], platform });
  await adoptGroup({ made: '/made/n1', into: '/data', platform });
  expect(await disk.list('/made')).toEqual([]);
});
