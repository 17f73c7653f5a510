import { describe, expect, it } from 'vitest';
import { InvalidOptions, type RaftHost } from '../../../src/index.ts';
import type { Disk } from '../../../src/platform/disk.ts';
import type { Storage } from '../../../src/storage/contract.ts';
import { StorageFailed } from '../../../src/storage/errors.ts';
import { fileStorage, memoryStorage } from '../../../src/storage/index.ts';
import { Total } from '../../node/nodes.ts';
import { Machine } from '../../storage/disk/machine.ts';
import { type Node, SimulatedHosts } from '../../support/simulated-hosts.ts';
import { pause, StoredGroups } from './stored-groups.ts';

const power = { power: true };
const bootstrap = { members: [{ id: 'n1', address: 'n1' }] };
const names = (count: number): string[] => Array.from({ length: count }, (_, at) => `job-${at}`);

/** A host whose disk calls `before` ahead of each operation that opens, lists or removes a path. */
class WatchedHost {
  readonly world = new SimulatedHosts();
  readonly platform = this.world.machine('n1').platform();
  before: (operation: 'open' | 'list' | 'remove', path: string) => Promise<void> | undefined = () =>
    undefined;

  start(): Promise<RaftHost> {
    const { disk } = this.platform;
    const watched: Disk = {
      ...disk,
      open: (path, options) => this.#after('open', path, () => disk.open(path, options)),
      list: (path) => this.#after('list', path, () => disk.list(path)),
      remove: (path) => this.#after('remove', path, () => disk.remove(path)),
    };
    const storage = fileStorage({ directory: '/data', platform: { ...this.platform, disk: watched } });
    return this.world.host('n1', { storage });
  }

  open(host: RaftHost, group: string): Promise<Node> {
    return host.open(group, { stateMachine: new Total(), bootstrap });
  }

  async createWithSnapshot(host: RaftHost, group: string): Promise<void> {
    const node = await this.world.settle(this.open(host, group));
    await this.world.settle(node.waitForLeader().then(() => node.propose(1)));
    await this.world.settle(node.snapshot());
  }

  async jobFiles(): Promise<string[]> {
    const all = await this.world.settle(this.platform.disk.list('/data'));
    return all.filter((name) => name.includes('job'));
  }

  async #after<T>(operation: 'open' | 'list' | 'remove', path: string, run: () => Promise<T>): Promise<T> {
    await this.before(operation, path);
    return run();
  }
}

describe('a host on a faulty or slow disk', () => {
  it.each(['snapshots-job', 'floor-job'])(
    'opens a new group once %s is accessible again, although the cleanup after the first attempt failed',
    async (name) => {
      const bench = new WatchedHost();
      const { world } = bench;
      const host = await bench.start();
      bench.before = (_, path) => (path.includes(name) ? Promise.reject(new Error('EIO')) : undefined);
      await expect(world.settle(bench.open(host, 'job'))).rejects.toThrow(/EIO/);
      bench.before = () => undefined;
      const node = await world.settle(bench.open(host, 'job'));
      expect(await world.settle(node.waitForLeader().then(() => node.propose(5)))).toBe(5);
    },
  );

  it('rejects a removal that leaves snapshots behind, and deletes them when it is repeated', async () => {
    const bench = new WatchedHost();
    const { world } = bench;
    const host = await bench.start();
    await bench.createWithSnapshot(host, 'job');
    await bench.createWithSnapshot(host, 'other');
    bench.before = (operation, path) =>
      operation === 'remove' && path.includes('snapshots-job') ? Promise.reject(new Error('EIO')) : undefined;
    const removal = world.settle(host.remove('job'));
    await expect(removal).rejects.toBeInstanceOf(StorageFailed);
    await expect(removal).rejects.toThrow(/group job is removed, but some of its data is left: .*EIO/);
    await world.settle(host.remove('other'));
    bench.before = () => undefined;
    await world.settle(host.remove('job'));
    expect(await bench.jobFiles()).not.toContain('snapshots-job');
  });

  it('releases its directory on close while many removals are queued, and finishes them at the next start', async () => {
    const bench = new WatchedHost();
    const { world } = bench;
    const host = await bench.start();
    for (const group of names(15)) await bench.createWithSnapshot(host, group);
    bench.before = (operation, path) =>
      operation === 'remove' && path.includes('snapshots-job') ? pause(bench.platform, 1000) : undefined;
    const removals = Promise.all(names(15).map((group) => host.remove(group)));
    await world.settle(host.close());
    expect(await bench.jobFiles()).toContain('snapshots-job-14');
    await bench.start();
    await world.settle(removals);
    await world.advance(15_000);
    expect((await bench.jobFiles()).filter((name) => name.startsWith('snapshots'))).toEqual([]);
  });
});

it('reopening many closed groups raises the boot number of each with one write', async () => {
  const bench = new WatchedHost();
  const { world } = bench;
  const host = await bench.start();
  const openAll = (): Promise<Node[]> =>
    world.settle(Promise.all(names(10).map((group) => bench.open(host, group))));
  let writes = 0;
  bench.before = (operation, path) => {
    if (operation === 'open' && path.includes('identity')) writes += 1;
    return undefined;
  };
  for (const boot of [1, 2, 3]) {
    const nodes = await openAll();
    expect(nodes.map((node) => node.status().boot)).toEqual(Array(10).fill(boot));
    expect(writes).toBe(boot - 1);
    await world.settle(Promise.all(nodes.map((node) => node.close())));
  }
});

it('a host refuses to open a group without a name', async () => {
  const bench = new WatchedHost();
  const opening = bench.open(await bench.start(), undefined as never);
  await expect(bench.world.settle(opening)).rejects.toBeInstanceOf(InvalidOptions);
});

it('a storage without `deleteLog` gains no log and no record from a failed open', async () => {
  await new Machine({ seed: 1, backend: 'files' }).runProcess(async (_storage, _disk, platform) => {
    const memory = memoryStorage();
    const storage: Storage = {
      open: async (request) => Object.assign(await memory.open(request), { deleteLog: undefined }),
    };
    const groups = StoredGroups.on(storage, platform);
    await groups.remove('first', await groups.create('first'));
    await (await groups.open('job')).instance.close();
    await groups.shared.discard('job');
    expect((await groups.shared.open()).registry.unusedLogs().map(({ log }) => log)).toEqual(['first']);
  }, power);
});
