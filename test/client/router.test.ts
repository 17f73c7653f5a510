import { Closed, connectRouter, InvalidOptions } from 'kontiki/client';
import { describe, expect, it } from 'vitest';
import { RaftHost } from '../../src/index.ts';
import { memoryStorage } from '../../src/storage/index.ts';
import type { Dial } from '../../src/transport/client-channel.ts';
import { tcpTransport } from '../../src/transport/index.ts';
import { Total } from '../node/nodes.ts';
import { clientProcess } from '../support/hosted-cluster.ts';
import { SimulatedHosts } from '../support/simulated-hosts.ts';

const names = (count: number): string[] => Array.from({ length: count }, (_, at) => `orders-${at}`);
const routerOf = (groups: readonly string[]) => connectRouter({ members: ['127.0.0.1:1'], groups });
const keys = Array.from({ length: 16_000 }, (_, at) => `customer-${at}`);

function ownersAmong(groups: readonly string[]): string[] {
  const router = routerOf(groups);
  return keys.map((key) => router.groupOf(key));
}

describe("a key's group", () => {
  // A Python program computed these from the specification in docs/guide/clients.md. Never change them: users' data is
  // stored in the groups that they name.
  it.each([
    ['', 'orders-3', 'orders-11', 'orders-587'],
    ['ada', 'orders-0', 'orders-6', 'orders-304'],
    ['bob', 'orders-2', 'orders-2', 'orders-2'],
    ['customer-42', 'orders-2', 'orders-24', 'orders-953'],
    ['Zoë', 'orders-1', 'orders-14', 'orders-14'],
    ['顧客', 'orders-1', 'orders-33', 'orders-434'],
    ['🛶', 'orders-1', 'orders-55', 'orders-985'],
    ['\ud800', 'orders-0', 'orders-55', 'orders-186'],
  ])('is fixed for %j among 4, 64 and 1,000 groups', (key, ...expected) => {
    expect([4, 64, 1000].map((count) => routerOf(names(count)).groupOf(key))).toEqual(expected);
  });

  it.each([3, 16])('is spread evenly over %i groups with similar names', (count) => {
    const owners = ownersAmong(names(count));
    for (const group of names(count)) {
      const share = (owners.filter((owner) => owner === group).length * count) / keys.length;
      expect(Math.abs(share - 1)).toBeLessThan(0.1);
    }
  });

  it('does not depend on the order of the list, or on later changes to the array', () => {
    const groups = names(8).reverse();
    const router = routerOf(groups);
    groups.fill('other');
    expect(keys.map((key) => router.groupOf(key))).toEqual(ownersAmong(names(8)));
  });

  it('changes only to a group that was added, or from one that was removed', () => {
    const before = ownersAmong(names(7));
    const moved = ownersAmong(names(8)).filter((owner, at) => owner !== before[at]);
    expect(new Set(moved)).toEqual(new Set(['orders-7']));
    expect(moved.length / keys.length).toBeCloseTo(1 / 8, 1);
  });
});

describe('a router', () => {
  it.each([
    [{ groups: [] }, 'groups: expected a list'],
    [{ groups: 64 }, 'groups: expected a list'],
    [{ groups: ['a', 'b c'] }, 'groups[1]: "b c" is not a valid id'],
    [{ groups: ['a', 'a'] }, 'is listed twice'],
    [{ groups: ['plumless', 'buckeroo'] }, 'has the same hash as "plumless"'],
    [{ groups: ['a'], group: 'a' }, 'takes `groups` instead'],
    [{ groups: ['a'], requestTimeoutMs: 0 }, 'requestTimeoutMs'],
  ])('refuses %j before any client is used', (options, problem) => {
    const create = () => connectRouter({ members: ['127.0.0.1:1'], ...options } as never);
    expect(create).toThrow(InvalidOptions);
    expect(create).toThrow(problem);
  });

  it('refuses a key that is not a string, and a group that is not listed', () => {
    expect(() => routerOf(['a']).clientFor([42] as never)).toThrow(TypeError);
    expect(() => routerOf(['a']).clientOfGroup('b')).toThrow(RangeError);
  });

  it('dials only the groups in use, finds them on any host, and releases them on close', async () => {
    const world = new SimulatedHosts();
    const ids = ['n1', 'n2', 'n3'];
    const hosts: RaftHost[] = [];
    for (const id of ids) hosts.push(await world.host(id));
    for (const [at, group] of names(3).entries())
      await world.bootstrap(group, hosts.slice(at, at + 1), { serveClients: true });
    const { clock, random, dial: real } = clientProcess(world, 'app').platform;
    const dialled: string[] = [];
    const dial: Dial = (to, hello, owner) => {
      dialled.push(hello.group);
      return real(to, hello, owner);
    };
    const router = connectRouter<number, number, string, number>({
      members: ids.map((id) => ({ id, address: id })),
      groups: names(3),
      platform: { clock, random, dial },
    });
    const keyOf = (group: string): string => keys.find((key) => router.groupOf(key) === group) as string;
    await world.advance(1000);
    expect(dialled).toEqual([]);

    const client = router.clientFor(keyOf('orders-2'));
    expect(await world.settle(client.propose(5))).toBe(5);
    expect(await world.settle(router.clientFor(keyOf('orders-1')).propose(7))).toBe(7);
    expect(router.clientOfGroup('orders-2')).toBe(client);
    expect(
      await world.settle(hosts[2]?.nodes.get('orders-2')?.read('total' as never) as Promise<unknown>),
    ).toBe(5);
    expect(new Set(dialled)).toEqual(new Set(['orders-1', 'orders-2']));

    expect(router.close()).toBe(router.close());
    expect(() => router.clientOfGroup('orders-0')).toThrow(Closed);
    await world.settle(router.close());
    await expect(client.propose(1)).rejects.toBeInstanceOf(Closed);
    dialled.length = 0;
    await world.advance(10_000);
    expect(dialled).toEqual([]);
  });

  it('uses one TCP connection for all groups of a host', async () => {
    const transport = tcpTransport({ listen: '127.0.0.1:0', clientConnectionsMax: 1 });
    const groups = names(4);
    const raft = { heartbeatIntervalMs: 10, electionTimeoutMinMs: 50, electionTimeoutMaxMs: 100 };
    await using _host = await RaftHost.open({
      id: 'a',
      storage: memoryStorage(),
      transport,
      groups: () => ({ stateMachine: new Total(), serveClients: true, raft }),
      initialGroups: groups.map((name) => ({ name, members: [{ id: 'a', address: '127.0.0.1:0' }] })),
    });
    await using router = connectRouter({ members: [transport.address], groups, requestTimeoutMs: 120_000 });
    const totals = await Promise.all(groups.map((group, at) => router.clientOfGroup(group).propose(at)));
    expect(totals).toEqual([0, 1, 2, 3]);
  });
});
