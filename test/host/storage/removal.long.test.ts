import { describe, expect, it } from 'vitest';
import type { Disk } from '../../../src/platform/disk.ts';
import { fileStorage, memoryStorage, type StoragePlatform } from '../../../src/storage/index.ts';
import { Total } from '../../node/nodes.ts';
import { releaseFolder } from '../../promises/libraries.ts';
import { Machine } from '../../storage/disk/machine.ts';
import { type Node, SimulatedHosts } from '../../support/simulated-hosts.ts';
import { pause, StoredGroups, storageOn } from './stored-groups.ts';

const power = { power: true };

async function sizeOf({ disk }: StoragePlatform, name: string): Promise<number> {
  const file = await disk.open(`/data/${name}`);
  return file.size().finally(() => file.close());
}

async function churn(groups: StoredGroups, names: readonly string[]): Promise<void> {
  for (const name of names) {
    const group = await groups.create(name);
    await group.append(name);
    await group.compact();
    await groups.remove(name, group);
  }
}

const jobs = (count: number): string[] => Array.from({ length: count }, (_, at) => `job-${at}`);

describe.each(['files', 'level'] as const)('a host with the %s backend', (backend) => {
  it('keeps a bounded number of logs, slots, files and records however many groups it has removed', async () => {
    await new Machine({ seed: 1, backend }).runProcess(async (_storage, disk, platform) => {
      // The segment size is the default, so that no segment ever fills up.
      const groups = StoredGroups.on(fileStorage({ directory: '/data', backend, platform }), platform);
      const quiet = await groups.create('quiet');
      await churn(groups, jobs(80));
      const waitingMax = backend === 'files' ? 40 : 2;
      expect((await groups.logs()).length).toBeLessThanOrEqual(2 + waitingMax);
      expect((await groups.shared.open()).registry.unusedLogs().length).toBeLessThanOrEqual(1 + waitingMax);
      expect((await disk.list('/data')).filter((name) => name.includes('job')).length).toBeLessThanOrEqual(
        waitingMax,
      );
      expect(await sizeOf(platform, 'hard-state-1')).toBeLessThanOrEqual((3 + waitingMax) * 512);
      expect(await sizeOf(platform, 'mark')).toBeLessThanOrEqual((3 + waitingMax) * 1024);
      expect(await quiet.texts()).toEqual(['quiet']);
    }, power);
  });

  it('keeps the incarnation of a group that has not joined a cluster when another group is first removed', async () => {
    const machine = new Machine({ seed: 1, backend });
    const incarnations: string[] = [];
    for (const removed of [['job'], []]) {
      await machine.runProcess(async (storage, _disk, platform) => {
        const groups = StoredGroups.on(storage, platform);
        incarnations.push((await groups.open('joining')).instance.identity.incarnation);
        await churn(groups, removed);
      }, power);
    }
    expect(incarnations).toEqual([expect.any(String), incarnations[0]]);
  });

  it('cleans up the removed groups in a directory of 0.1.0, which erased none of them', async (context) => {
    const folder = await releaseFolder('0.1.0-2', context);
    const paths = ['storage/index', 'host/shared-storage', 'host/group-storage'];
    const modules = await Promise.all(paths.map((path) => import(`${folder}/dist/src/${path}.js`)));
    const release = Object.assign({}, ...modules);
    const machine = new Machine({ seed: 1, backend });
    const incarnations = new Set<string>();
    await machine.runProcess(async (_storage, disk, platform) => {
      const storage = release.fileStorage({
        directory: '/data',
        segmentBytes: 4096,
        backend,
        doors: platform,
      });
      const shared = new release.SharedStorage(storage, 'n1', () => {});
      const groups = new StoredGroups(
        shared,
        (name) => new release.GroupStorage(shared, name, platform.random),
      );
      incarnations.add((await groups.create('kept')).instance.identity.incarnation);
      await churn(groups, [...jobs(8), ...jobs(8)]);
      await groups.shared.close();
      expect((await disk.list('/data')).filter((name) => name.includes('job'))).toHaveLength(32);
    }, power);
    await machine.runProcess(async (storage, disk, platform) => {
      const groups = StoredGroups.on(storage, platform);
      const kept = await groups.open('kept');
      for (let i = 0; i < 2; i += 1) await kept.append('kept', 4096);
      await pause(platform, 1000);
      await groups.shared.close();
      const reopened = StoredGroups.on(storage, platform);
      expect(await reopened.logs()).toEqual(['kept', 'kontiki.groups']);
      expect((await reopened.shared.open()).registry.unusedLogs().map(({ log }) => log)).toEqual(jobs(8));
      expect((await disk.list('/data')).filter((name) => name.includes('job'))).toEqual([]);
      expect([await sizeOf(platform, 'hard-state-2'), await sizeOf(platform, 'mark')]).toEqual([1024, 2048]);
    }, power);
    await machine.runProcess(async (storage, _disk, platform) => {
      const groups = StoredGroups.on(storage, platform);
      expect(await (await groups.open('kept')).texts()).toEqual(['kept']);
      const again = await groups.create('job-0', 'third life');
      expect(incarnations).not.toContain(again.instance.identity.incarnation);
      expect(again.log.recovered.lastIndex).toBe(0);
    }, power);
  });
});

it('a group gets a new incarnation and log name in each life, also after its earlier records are forgotten', async () => {
  const machine = new Machine({ seed: 1, backend: 'level' });
  const [incarnations, logs] = [new Set<string>(), new Set<string | undefined>()];
  for (let life = 0; life < 4; life += 1) {
    await machine.runProcess(async (storage, _disk, platform) => {
      const groups = StoredGroups.on(storage, platform);
      const { registry } = await groups.shared.open();
      expect(registry.unusedLogs()).toHaveLength(Math.min(life, 1));
      const group = await groups.create('job');
      incarnations.add(group.instance.identity.incarnation);
      logs.add(registry.find('job')?.log);
      await groups.remove('job', group);
      await pause(platform, 100);
      await groups.shared.close();
    }, power);
  }
  expect([incarnations.size, logs.size]).toEqual([4, 4]);
});

it('a memory storage keeps nothing of a removed group', async () => {
  await new Machine({ seed: 1, backend: 'files' }).runProcess(async (_storage, _disk, platform) => {
    const groups = StoredGroups.on(memoryStorage(), platform);
    await churn(groups, jobs(5));
    const { storage, registry, opened, failureListeners } = await groups.shared.open();
    expect(storage.groups).toEqual(['kontiki.groups']);
    expect(await storage.snapshots('job-0').latest()).toBeNull();
    expect([registry.unusedLogs().length, opened.size, failureListeners.size]).toEqual([1, 0, 0]);
  }, power);
});

it('removing a group also deletes its quarantined log', async () => {
  const machine = new Machine({ seed: 1, backend: 'level' });
  await machine.runProcess(async (storage, _disk, platform) => {
    const groups = StoredGroups.on(storage, platform);
    const job = await groups.create('job');
    await job.append('job');
    await job.compact();
    await groups.shared.close();
  }, power);
  machine.deleteFiles((path) => path.endsWith('floor-job'));
  await machine.runProcess(async (storage, _disk, platform) => {
    const groups = StoredGroups.on(storage, platform);
    await groups.remove('job', await groups.open('job', { putAside: true }));
    await pause(platform, 100);
    expect(await groups.logs()).toEqual(['kontiki.groups']);
  }, power);
});

it('a group whose open fails leaves no record, and one that existed keeps its data', async () => {
  const world = new SimulatedHosts();
  const platform = world.machine('n1').platform();
  const disk: Disk = {
    ...platform.disk,
    open: (path, options) =>
      path.includes('floor-failed') ? Promise.reject(new Error('EIO')) : platform.disk.open(path, options),
  };
  const host = await world.host('n1', { storage: storageOn({ ...platform, disk }) });
  const [kept] = await world.bootstrap('kept', [host]);
  await world.settle(kept?.propose(5) ?? Promise.reject());
  await world.settle(kept?.snapshot() ?? Promise.reject());
  await world.settle(kept?.close() ?? Promise.reject());
  await world.bootstrap('first', [host]);
  await world.settle(host.remove('first'));
  const bootstrap = { members: [{ id: 'n1', address: 'n1' }] };
  const stateMachine = Object.assign(new Total(), { restore: () => Promise.reject(new Error('no')) });
  await expect(world.settle(host.open('kept', { stateMachine, bootstrap }))).rejects.toThrow(/no/);
  await expect(world.settle(host.open('failed', { stateMachine, bootstrap }))).rejects.toThrow(/EIO/);
  const again: Node = await world.settle(host.open('kept', { stateMachine: new Total(), bootstrap }));
  await world.settle(again.waitForLeader());
  expect(await world.settle(again.read('total'))).toBe(5);
  await world.settle(host.close());
  const groups = StoredGroups.on(storageOn(platform), platform);
  expect((await world.settle(groups.shared.open())).registry.find('failed')).toBeNull();
});
