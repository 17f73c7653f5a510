import { describe, expect, it } from 'vitest';
import { adoptGroup } from '../../../src/host/adopt-group.ts';
import { RaftHost, RaftNode, snapshotPolicy } from '../../../src/index.ts';
import type { Disk } from '../../../src/platform/disk.ts';
import { emptyConfiguration } from '../../../src/raft/membership/configuration.ts';
import { fileStorage, SnapshotDamaged } from '../../../src/storage/index.ts';
import { memoryNetwork } from '../../../src/transport/index.ts';
import { bytesOf } from '../../support/chunks.ts';
import { rebuild } from '../../support/rebuilding.ts';
import { type Node, SimulatedHosts } from '../../support/simulated-hosts.ts';
import { StateDisk, StoredTotal } from './stored-total.ts';

const members = [{ id: 'a', address: 'a' }];

/** A sole voter with the production storage on a simulated disk. */
class Server {
  readonly world = new SimulatedHosts();
  readonly machine = this.world.machine('a');
  readonly disk = new StateDisk();
  readonly events: string[] = [];
  state = new StoredTotal(this.disk);
  directory = '/data';
  /** While set, reads of a snapshot's content wait for it. */
  held: Promise<void> | null = null;
  readonly #isHosted: boolean;
  #owner: { close(): Promise<void> } | null = null;

  constructor(isHosted: boolean) {
    this.#isHosted = isHosted;
  }

  /** The path of the latest snapshot. */
  get snapshotPath(): string {
    const paths = this.machine.disk.copy().files.map(([path]) => path);
    return paths
      .filter((path) => /snapshots-(default|orders).*snapshot$/.test(path))
      .sort()
      .at(-1) as string;
  }

  damageSnapshot(): void {
    const { disk } = this.machine;
    disk.damage(this.snapshotPath, disk.inspect(this.snapshotPath).length - 1, 1);
  }

  start(): Promise<Node> {
    return this.world.settle(this.#open());
  }

  async stop(): Promise<void> {
    await this.world.settle(this.#owner?.close() ?? Promise.resolve());
    this.machine.kill();
    expect(this.state.breaches).toEqual([]);
  }

  async add(node: Node, count: number): Promise<void> {
    await this.world.settle(Promise.all(Array.from({ length: count }, () => node.propose(1))));
    await this.world.advance(50);
  }

  async #open(): Promise<Node> {
    const real = this.machine.platform();
    const platform = { ...real, disk: this.#holding(real.disk) };
    const place = {
      id: 'a',
      platform,
      storage: fileStorage({ directory: this.directory, platform }),
      transport: memoryNetwork({ clock: platform.clock }).transport('a'),
    };
    this.state = new StoredTotal(this.disk);
    const snapshots = snapshotPolicy({ entries: 10, keepEntries: 0 });
    const options = { stateMachine: this.state, bootstrap: { members }, snapshots };
    const host = this.#isHosted ? await RaftHost.open(place) : null;
    const node: Node = await (host?.open('orders', options) ?? RaftNode.open({ ...place, ...options }));
    this.#owner = host ?? node;
    node.on('state-rebuilt', ({ reason }) => this.events.push(reason));
    node.on('snapshot-damaged', () => this.events.push('snapshot-damaged'));
    await node.ready();
    return node;
  }

  #holding(disk: Disk): Disk {
    const open: Disk['open'] = async (path, options) => {
      const file = await disk.open(path, options);
      if (!/snapshots-(default|orders)/.test(path)) return file;
      const read = file.read.bind(file);
      file.read = async (offset, length) => {
        if (offset > 0) await this.held;
        return read(offset, length);
      };
      return file;
    };
    return { ...disk, open };
  }
}

describe.each([
  ['a node', false],
  ['a host', true],
])('a persistent state machine on %s', (_name, isHosted) => {
  async function stoppedAfter(count: number): Promise<Server> {
    const server = new Server(isHosted);
    await server.add(await server.start(), count);
    await server.stop();
    return server;
  }

  it('serves before its snapshot is read, and replaces the snapshot if it is damaged', async () => {
    const server = await stoppedAfter(15);
    const { world, snapshotPath } = server;
    server.damageSnapshot();
    let release = (): void => {};
    server.held = new Promise((resolve) => (release = resolve));
    const node = await server.start();
    expect([await world.settle(node.read('')), server.state.count('apply'), server.events]).toEqual([
      15,
      0,
      [],
    ]);
    release();
    await world.until(() => server.snapshotPath !== snapshotPath);
    expect(server.events).toEqual(['snapshot-damaged']);
    await server.stop();
    server.disk.isDamaged = true;
    expect(await world.settle((await server.start()).read(''))).toBe(15);
    await server.stop();
  });

  it('is not discarded if it is of another cluster and the snapshot that would replace it is damaged', async () => {
    const server = await stoppedAfter(15);
    const stored = server.disk.latest as NonNullable<StateDisk['latest']>;
    stored.position = { ...stored.position, cluster: '00000000000000aa' };
    server.damageSnapshot();
    await expect(server.start()).rejects.toMatchObject({
      reason: 'damaged',
      message: expect.stringContaining('only voter'),
    });
    expect(server.state.calls).toEqual(['open', 'close']);
  });

  it.each([
    ['a backup', 2],
    ['a survivor', 5],
  ])('with its old files in place takes the state of %s, and loses no later write', async (source, total) => {
    const server = new Server(isHosted);
    const { world, machine } = server;
    const old = await server.start();
    await server.add(old, 2);
    // Without a backup there is no snapshot, so the survivor's state is rebuilt from its log alone.
    const backup = source === 'a backup' ? await world.settle(bytesOf(old.backup())) : null;
    await server.add(old, 3);
    await server.stop();
    const platform = await rebuild(world, 'a', backup);
    if (isHosted) await world.settle(adoptGroup({ made: '/new/a', into: '/data', replace: true, platform }));
    else server.directory = '/new/a';
    machine.kill();
    expect(await world.settle((await server.start()).propose(100))).toBe(total + 100);
    await server.stop();
    expect(await world.settle((await server.start()).read(''))).toBe(total + 100);
    expect(server.events).toEqual(['other-cluster']);
    await server.stop();
  });
});

it('a snapshot that was returned unverified yields no content until all of it has been verified', async () => {
  const world = new SimulatedHosts();
  const machine = world.machine('a');
  const open = async () =>
    (await fileStorage({ directory: '/data', platform: machine.platform() }).open({ id: 'a' })).snapshots(
      'g',
    );
  const check = async (): Promise<void> => {
    const at = { index: 5, term: 1, configuration: emptyConfiguration };
    const meta = await (await open()).write(at, [Buffer.alloc(200_000)]);
    machine.kill();
    const [path = ''] = machine.disk.copy().files.find(([name]) => name.endsWith('.snapshot')) ?? [];
    machine.disk.damage(path, 199_000, 1);
    const snapshots = await open();
    expect(await snapshots.latest({ coveredIndex: 4 })).toBeNull();
    expect(await snapshots.latest({ coveredIndex: 5 })).toEqual(meta);
    await expect(snapshots.read(meta, { offset: 0, length: 1 })).rejects.toBeInstanceOf(SnapshotDamaged);
    expect(await snapshots.latest()).toBeNull();
  };
  await world.settle(check());
});

it('a quarantined replica on a host rejoins with its old files in place', async () => {
  const world = new SimulatedHosts();
  const ids = ['a', 'b', 'c'];
  const disks = ids.map(() => new StateDisk());
  const open = async (at: number): Promise<Node> => {
    const bootstrap = { members: ids.map((id) => ({ id, address: id })) };
    const stateMachine = new StoredTotal(disks[at] as StateDisk);
    const host = await world.host(ids[at] as string);
    return world.settle(host.open('orders', { stateMachine, bootstrap, forwardProposals: true }));
  };
  const nodes = [await open(0), await open(1), await open(2)] as const;
  await world.settle(nodes[1].ready().then(() => nodes[1].propose(7)));
  const machine = world.machine('b');
  machine.kill();
  for (const path of ['/data/hard-state-1', '/data/hard-state-2'])
    machine.disk.damage(path, Buffer.from(machine.disk.inspect(path)).indexOf('orders') + 5, 0xff);
  const again = await open(1);
  expect(again.status().appliedIndex).toBe(0);
  await world.settle(again.ready({ timeoutMs: 30_000 }));
  expect(await world.settle(again.read(''))).toBe(7);
  expect(again.status().incarnation).not.toBe(nodes[1].status().incarnation);
});
