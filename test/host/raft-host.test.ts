import { describe, expect, it } from 'vitest';
import type { RaftHost } from '../../src/index.ts';
import { Total } from '../node/nodes.ts';
import { leaderOf } from '../support/replicas.ts';
import { type Node, type Options, SimulatedHosts } from '../support/simulated-hosts.ts';

const ids = ['n1', 'n2', 'n3'];

async function three(world: SimulatedHosts): Promise<RaftHost[]> {
  return [await world.host('n1'), await world.host('n2'), await world.host('n3')];
}

const bootstrap = { members: ids.map((id) => ({ id, address: id })) };
const options = (): Options => ({ stateMachine: new Total(), bootstrap });

describe('several Raft groups that share three multi-group hosts', () => {
  it('each have their own cluster id, leader and log', async () => {
    const world = new SimulatedHosts();
    const hosts = await three(world);
    const [orders, users] = [await world.bootstrap('orders', hosts), await world.bootstrap('users', hosts)];
    const clusterOf = ([node]: Node[]): unknown => node?.status().clusterId;
    expect(clusterOf(orders)).not.toBe(clusterOf(users));

    expect(await world.settle(leaderOf(orders).propose(5))).toBe(5);
    expect(await world.settle(leaderOf(users).propose(7))).toBe(7);
    const other = orders.find((node) => node !== leaderOf(orders));
    await world.settle(leaderOf(orders).transferLeadership(other?.id ?? null));
    expect(leaderOf(users).id).toBe('n1');
    expect(leaderOf(orders).id).toBe(other?.id);
    expect(await world.settle(Promise.all([...orders, ...users].map((node) => node.read('total'))))).toEqual([
      5, 5, 5, 7, 7, 7,
    ]);
    await world.settle(Promise.all(hosts.map((host) => host.close())));
  });

  it('can be closed and reopened individually, keeping their logs and counting each reopening as a restart (higher boot number)', async () => {
    const world = new SimulatedHosts();
    const hosts = await three(world);
    const [orders, users] = [await world.bootstrap('orders', hosts), await world.bootstrap('users', hosts)];
    await world.settle(leaderOf(orders).propose(5));
    const host = hosts[1] as RaftHost;
    const before = orders[1]?.status();
    await world.settle(orders[1]?.close() ?? Promise.reject());
    expect([...host.nodes.keys()]).toEqual(['users']);
    await world.settle(leaderOf(orders).propose(6));

    const again: Node = await world.settle(host.open('orders', options()));
    expect(again.status().boot).toBe((before?.boot ?? 0) + 1);
    expect(again.status().incarnation).toBe(before?.incarnation);
    expect(await world.settle(again.read('total'))).toBe(11);
    // The other group held no new election.
    expect(users.map((node) => node.status().term)).toEqual([2, 2, 2]);
    await expect(host.open('orders', options())).rejects.toThrow(/orders is already open/);
    await world.settle(Promise.all(hosts.map((one) => one.close())));
  });

  it('can be opened again while their closing leader is still transferring its leadership', async () => {
    const world = new SimulatedHosts();
    const hosts = await three(world);
    const leader = leaderOf(await world.bootstrap('orders', hosts));
    const host = hosts.find(({ id }) => id === leader.id) as RaftHost;
    await world.settle(leader.propose(5));
    void leader.close();
    const again: Node = await world.settle(host.open('orders', options()));
    await leader.close();
    expect(host.nodes.get('orders')).toBe(again);
    expect(await world.settle(again.read('total'))).toBe(5);
    await world.settle(Promise.all(hosts.map((one) => one.close())));
  });

  it('all survive a power loss on every host', async () => {
    const world = new SimulatedHosts();
    const hosts = await three(world);
    const groups = ['a', 'b', 'c', 'd'];
    const nodesByGroup = new Map<string, Node[]>();
    for (const group of groups) nodesByGroup.set(group, await world.bootstrap(group, hosts));
    for (const [at, group] of groups.entries()) {
      await world.settle(leaderOf(nodesByGroup.get(group) ?? []).propose(at + 1));
    }
    for (const id of ids) world.machine(id).kill({ power: true });

    const restarted = await three(world);
    for (const [at, group] of groups.entries()) {
      const nodes = await world.bootstrap(group, restarted);
      expect(await world.settle(leaderOf(nodes).propose(10))).toBe(at + 11);
      expect(nodes[0]?.status().clusterId).toBe(nodesByGroup.get(group)?.[0]?.status().clusterId);
    }
  });

  it('each readmit a host that lost its disk', async () => {
    const world = new SimulatedHosts();
    const hosts = await three(world);
    const groups = [await world.bootstrap('orders', hosts), await world.bootstrap('users', hosts)];
    for (const nodes of groups) await world.settle(leaderOf(nodes).propose(5));
    const machine = world.machine('n1');
    machine.kill();
    machine.disk.wipe();

    const host = await world.host('n1');
    for (const [at, group] of ['orders', 'users'].entries()) {
      const node: Node = await world.settle(host.open(group, options()));
      await world.settle(node.ready({ timeoutMs: 30_000 }));
      expect(await world.settle(node.read('total'))).toBe(5);
      expect(node.status().incarnation).not.toBe(groups[at]?.[0]?.status().incarnation);
    }
  });

  it('all reopen the shared storage, with a higher boot number, and continue after a failed disk write', async () => {
    const world = new SimulatedHosts();
    const hosts = await three(world);
    const groups = [await world.bootstrap('orders', hosts), await world.bootstrap('users', hosts)];
    world.machine('n2').device.failNext('sync', 1);
    await world.settle(leaderOf(groups[0] ?? []).propose(5));
    await world.until(() => groups.every((nodes) => nodes[1]?.status().boot === 2));
    for (const nodes of groups) await world.settle(leaderOf(nodes).propose(1));
    await world.until(() => groups.every((nodes) => nodes[1]?.status().notReady === null));
    expect(await world.settle(groups[0]?.[1]?.read('total') ?? Promise.reject())).toBe(6);
  });

  it('can have different members and change them independently', async () => {
    const world = new SimulatedHosts();
    const [n1, n2, n3, n4] = [...(await three(world)), await world.host('n4')];
    const orders = await world.bootstrap('orders', [n1, n2, n3] as RaftHost[]);
    const users = await world.bootstrap('users', [n4, n3, n2] as RaftHost[]);
    await world.settle(leaderOf(orders).propose(5));
    const joining: Node = await world.settle(
      n4?.open('orders', {
        stateMachine: new Total(),
        join: { seeds: [{ id: 'n1', address: 'n1' }] },
      }) as Promise<Node>,
    );
    await world.settle(leaderOf(orders).changeMembership({ add: [{ id: 'n4' }], remove: [{ id: 'n1' }] }));
    expect(await world.settle(joining.read('total'))).toBe(5);
    await world.until(() => orders[0]?.status().state === 'stopped');
    expect(n1?.nodes.size).toBe(0);
    expect(leaderOf(users).id).toBe('n4');
  });
});

it('a group that was removed from a host leaves no data there, and can rejoin as a new server', async () => {
  const world = new SimulatedHosts();
  const hosts = await three(world);
  const [orders] = [await world.bootstrap('orders', hosts), await world.bootstrap('users', hosts)];
  for (let i = 0; i < 5; i += 1) await world.settle(leaderOf(orders).propose(1));
  const before = orders[2]?.status().incarnation;
  await world.settle(leaderOf(orders).changeMembership({ remove: ['n3'] }));
  const host = hosts[2] as RaftHost;
  await world.settle(host.remove('orders'));
  const seeds = [{ id: 'n1', address: 'n1' }];
  const again: Node = await world.settle(host.open('orders', { stateMachine: new Total(), join: { seeds } }));
  expect(again.status()).toMatchObject({ lastIndex: 0, clusterId: null });
  expect(again.status().incarnation).not.toBe(before);
  await world.settle(leaderOf(orders).changeMembership({ add: [{ id: 'n3' }] }));
  expect(await world.settle(again.read('total'))).toBe(5);
});

it('closing a host while a group is being opened leaves nothing running', async () => {
  for (let afterMs = 0; afterMs < 6; afterMs += 0.2) {
    const world = new SimulatedHosts();
    const host = await world.host('n1');
    const opened: Promise<unknown> = host.open('orders', options()).then(
      (node) => node.status().state,
      (error: { code: string }) => error.code,
    );
    await world.advance(afterMs);
    await world.settle(host.close());
    await world.settle(opened);
    expect([afterMs, await world.simulation.run({ eventsMax: 1000 })]).toEqual([afterMs, 'idle']);
  }
});

it('a host whose disk hangs closes within about the same time as a standalone node', async () => {
  const world = new SimulatedHosts();
  const hosts = await three(world);
  const [orders] = [await world.bootstrap('orders', hosts), await world.bootstrap('users', hosts)];
  world.machine('n2').device.stall();
  await world.settle(leaderOf(orders).propose(1));
  const beganAt = world.nowMs;
  await world.settle(hosts[1]?.close() ?? Promise.reject());
  expect(world.nowMs - beganAt).toBeLessThan(12_000);
});
