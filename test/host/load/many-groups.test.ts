import { describe, expect, it, vi } from 'vitest';
import { QuiescenceCoordinator } from '../../../src/host/quiescence-coordinator.ts';
import { SharedPeers } from '../../../src/host/shared-peers.ts';
import { RaftNode } from '../../../src/index.ts';
import type { RestingReplica } from '../../../src/transport/contract.ts';
import { ManualClock } from '../../node/manual-clock.ts';
import { Total } from '../../node/nodes.ts';
import { SimulatedHosts } from '../../support/simulated-hosts.ts';
import { plainHeartbeatBody } from '../quiescence/heartbeat-body.ts';

describe('host.nodes', () => {
  async function hostWith(groups: readonly string[]) {
    const world = new SimulatedHosts();
    const host = await world.host('a');
    const bootstrap = { members: [{ id: 'a', address: 'a' }] };
    const open = (group: string) => world.settle(host.open(group, { stateMachine: new Total(), bootstrap }));
    for (const group of groups) await open(group);
    return { world, host, open };
  }

  it('finds a group without copying the map or asking any node', async () => {
    const { host, open } = await hostWith(['orders']);
    const { nodes } = host;
    const users = await open('users');
    using status = vi.spyOn(RaftNode.prototype, 'status');
    expect(host.nodes.get('users')).toBe(users);
    expect(host.nodes).toBe(nodes);
    expect(status).not.toHaveBeenCalled();
  });

  it.each(['entries', 'keys', 'values', Symbol.iterator] as const)(
    'iterates by %s over the groups that were open at the start, while the loop reopens them',
    async (method) => {
      const { world, host, open } = await hostWith(['orders', 'users']);
      let visits = 0;
      for (const _ of host.nodes[method]()) {
        await world.settle(host.nodes.get('orders')?.close() ?? Promise.reject());
        await open('orders');
        visits += 1;
        expect(visits).toBeLessThanOrEqual(2);
      }
      expect(visits).toBe(2);
    },
  );

  it('visits every group in forEach, also one that an earlier call has closed', async () => {
    const { host } = await hostWith(['orders', 'users']);
    const visited: string[] = [];
    host.nodes.forEach((_node, group) => {
      visited.push(group);
      host.nodes.get('users')?.close();
    });
    expect([visited, [...host.nodes.keys()]]).toEqual([['orders', 'users'], ['orders']]);
  });
});

describe('the work of a host with 200 quiescent groups', () => {
  const still = { term: 1, index: 1 };

  /** The groups follow the host `leader`. `touched` collects each group whose replica the coordinator uses. */
  function quiescentHost() {
    const clock = new ManualClock();
    const bodies: Uint8Array[] = [];
    const coordinator = new QuiescenceCoordinator(clock, (_to, { body }) => bodies.push(body));
    const touched = new Set<string>();
    const open = (group: string): void => {
      const replica = {
        heartbeatIntervalMs: 100,
        electionTimeoutMinMs: 1000,
        rests: false,
        onStirred: () => {},
        offer: () => null,
        rest: () => {},
        restUnder: () => (replica.rests = true),
        wake: () => {
          replica.rests = false;
        },
      };
      const get = (_: object, key: keyof RestingReplica): unknown => touched.add(group) && replica[key];
      coordinator.watch(group, new Proxy<typeof replica>(replica, { get }));
    };
    const led = new Map(Array.from({ length: 200 }, (_, at) => [`g${at}`, still]));
    let sequence = 0;
    const ticks = (count: number): void => {
      const from = { id: 'leader', incarnation: '0'.repeat(16), boot: 1 };
      const body = plainHeartbeatBody({ led, followed: new Map() });
      for (let tick = 0; tick < count; tick += 1) {
        coordinator.onHeartbeat(from, { kind: 'HostWord', sequence: ++sequence, body });
        clock.advance(100);
      }
    };
    for (const group of led.keys()) open(group);
    ticks(2);
    touched.clear();
    return { clock, coordinator, bodies, touched, led, open, ticks };
  }

  it('involves no other group when one opens or closes', () => {
    const { coordinator, touched, open, ticks } = quiescentHost();
    open('new');
    coordinator.unwatch('g7');
    ticks(2);
    expect([...touched]).toEqual(['new', 'g7']);
  });

  it('involves no other group when another host wakes one', () => {
    const { touched, led, ticks } = quiescentHost();
    led.delete('g7');
    ticks(2);
    expect([...touched]).toEqual(['g7']);
  });

  it('includes no encoding of heartbeats while an unlisted group comes and goes', () => {
    const { coordinator, bodies, open, ticks } = quiescentHost();
    open('new');
    ticks(1);
    coordinator.unwatch('new');
    ticks(1);
    expect([bodies.length, new Set(bodies).size]).toEqual([4, 1]);
  });

  it('involves no group until the third tick after the last heartbeat of another host', () => {
    const { clock, touched, led } = quiescentHost();
    clock.advance(100);
    expect(touched.size).toBe(0);
    clock.advance(100);
    expect(touched.size).toBe(led.size);
  });

  it('ends with the last group', () => {
    const { clock, coordinator, led, ticks } = quiescentHost();
    for (const group of led.keys()) coordinator.unwatch(group);
    ticks(1);
    expect(clock.timersSet).toBe(0);
  });
});

it('the merged peer list does not grow with groups in which a peer has an incarnation of its own', () => {
  const peers = new SharedPeers();
  const groups = Array.from({ length: 100 }, (_, at) => `g${at}`);
  const open = (group: string) =>
    peers.set(group, [{ id: 'b', incarnation: `of ${group}`, address: 'there' }]);
  expect(groups.filter(open)).toHaveLength(5);
  expect(peers.all()).toEqual([{ id: 'b', incarnation: null, address: 'there' }]);

  // Once the peer has two addresses, the incarnation decides which one a message goes to.
  const moved = { id: 'b', incarnation: 'new', address: 'elsewhere' };
  expect(peers.set('moved', [moved])).toBe(true);
  expect([peers.all().length, peers.all().at(-1)]).toEqual([101, moved]);
  expect(peers.set('moved', [])).toBe(true);

  expect(groups.filter((group) => peers.set(group, []))).toHaveLength(5);
  expect([peers.all(), peers.groupsOf('b')]).toEqual([[], []]);
});

it("a peer's main address in the merged list is one that a group still lists first", () => {
  const peers = new SharedPeers();
  const peer = { id: 'b', incarnation: null };
  peers.set('g', [{ ...peer, address: 'old', otherAddresses: ['new'] }]);
  peers.set('g', [{ ...peer, address: 'new', otherAddresses: ['old'] }]);
  expect(peers.all()).toEqual([{ ...peer, address: 'new', otherAddresses: ['old'] }]);
});
