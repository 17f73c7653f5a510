import { expect, it } from 'vitest';
import type { RaftHost } from '../../../src/index.ts';
import { Total } from '../../node/nodes.ts';
import { type Node, type Options, SimulatedHosts } from '../../support/simulated-hosts.ts';

const ids = ['n1', 'n2', 'n3'];
const members = ids.map((id) => ({ id, address: id }));
const options = (): Options => ({ stateMachine: new Total(), bootstrap: { members } });
const SEGMENT = '/data/shard-0/000000000001.blocks';

interface Groups {
  readonly world: SimulatedHosts;
  readonly hosts: readonly RaftHost[];
  readonly orders: readonly Node[];
  readonly users: readonly Node[];
}

/**
 * Starts two groups and commits commands whose large msgpack numbers can be located on disk by their bytes.
 */
async function twoGroups(): Promise<Groups> {
  const world = new SimulatedHosts();
  const hosts: RaftHost[] = [];
  for (const id of ids) {
    world.machine(id).scrubIntervalMs = 20_000;
    hosts.push(await world.host(id));
  }
  const [orders, users] = [await world.bootstrap('orders', hosts), await world.bootstrap('users', hosts)];
  for (let i = 0; i < 3; i += 1) await world.settle(orders[0]?.propose(1_000_000 + i) ?? Promise.reject());
  await world.settle(users[0]?.propose(2_000_000) ?? Promise.reject());
  await world.advance(1000);
  return { world, hosts, orders, users };
}

function damage(world: SimulatedHosts, id: string, path: string, pattern: Buffer): number {
  const { disk } = world.machine(id);
  const bytes = Buffer.from(disk.inspect(path));
  let hit = 0;
  for (let at = bytes.indexOf(pattern); at >= 0; at = bytes.indexOf(pattern, at + 1)) {
    disk.damage(path, at + pattern.length - 1, 0xff);
    hit += 1;
  }
  return hit;
}

const command = (amount: number): Buffer => {
  const bytes = Buffer.alloc(5, 0xce);
  bytes.writeUInt32BE(amount, 1);
  return bytes;
};

it("a corrupt block in a shared storage causes only the affected group's log to be reopened and repaired", async () => {
  const { world, hosts, orders, users } = await twoGroups();
  // A scrub of the log finds the corruption.
  const found: unknown[] = [];
  orders[1]?.on('damage-repaired', (event) => found.push(event));
  expect(damage(world, 'n2', SEGMENT, command(1_000_001))).toBe(1);
  const boots = users.map((node) => node.status().boot);
  await world.until(() => found.length > 0);
  expect(orders[1]?.status()).toMatchObject({ damage: null, boot: 2 });
  expect(users.map((node) => node.status().boot)).toEqual(boots);
  expect(users[0]?.status().term).toBe(2);
  expect(hosts[1]?.nodes.size).toBe(2);
});

it('a disk read error that occurs only once is not treated as damage to the log', async () => {
  const { world, hosts, orders, users } = await twoGroups();
  const nodes = [orders[1], users[1]];
  const found: unknown[] = [];
  for (const node of nodes) node?.on('damage-found', (event) => found.push(event));
  // Each scrub hits one read error, in one log after another.
  for (let scrubs = 0; scrubs < 3; scrubs += 1) {
    world.machine('n2').device.failNext('read', 1);
    await world.advance(25_000);
  }
  expect(nodes.map((node) => node?.status().boot)).not.toContain(1);
  expect(found).toEqual([]);
  // The group registry is intact too.
  const fresh = await world.bootstrap('fresh', hosts);
  expect(await world.settle(fresh[0]?.propose(1) ?? Promise.reject())).toBe(1);
});

it("a host's replica that lost its term and vote rejoins its group as a new server, while the host's replicas of other groups keep their identity", async () => {
  const { world, orders, users } = await twoGroups();
  const machine = world.machine('n2');
  machine.kill();
  for (const file of ['/data/hard-state-1', '/data/hard-state-2']) {
    expect(damage(world, 'n2', file, Buffer.from('orders'))).toBe(1);
  }
  const host = await world.host('n2');
  const quarantines: unknown[] = [];
  const again: Node = await world.settle(host.open('orders', options()));
  again.on('storage-quarantined', (event) => quarantines.push(event));
  const other: Node = await world.settle(host.open('users', options()));
  await world.settle(again.ready({ timeoutMs: 30_000 }));
  expect(await world.settle(again.read('total'))).toBe(3_000_003);
  expect(quarantines).toMatchObject([{ directory: 'the log orders of the same storage' }]);
  expect(again.status().incarnation).not.toBe(orders[1]?.status().incarnation);
  expect(other.status().incarnation).toBe(users[1]?.status().incarnation);
  // A group that is new on this host is not affected either.
  const hosts = [host];
  const fresh = await world.bootstrap('fresh', hosts);
  expect(await world.settle(fresh[0]?.propose(1) ?? Promise.reject())).toBe(1);
});

it("a host's registry of groups survives corruption of the log that stores it, even if the host has never been restarted", async () => {
  const { world, users } = await twoGroups();
  const machine = world.machine('n2');
  machine.kill();
  // Corrupt the registry's first entry.
  expect(damage(world, 'n2', SEGMENT, Buffer.from('"log":"orders"'))).toBe(1);
  const host = await world.host('n2');
  const again: Node = await world.settle(host.open('users', options()));
  await world.settle(again.ready({ timeoutMs: 30_000 }));
  expect(again.status().incarnation).toBe(users[1]?.status().incarnation);
});

it("a host's registry of groups is repaired once a background check of the disk (scrub) has found it damaged", async () => {
  const { world, users } = await twoGroups();
  // Corrupt the registry's last entry, whose loss no later entry would reveal.
  expect(damage(world, 'n2', SEGMENT, Buffer.from('"log":"users"'))).toBe(1);
  await world.advance(25_000);
  world.machine('n2').kill();
  const host = await world.host('n2');
  const again: Node = await world.settle(host.open('users', options()));
  await world.settle(again.ready({ timeoutMs: 30_000 }));
  expect(again.status().incarnation).toBe(users[1]?.status().incarnation);
});
