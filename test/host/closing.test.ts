import { describe, expect, it } from 'vitest';
import { SharedEndpoint } from '../../src/host/shared-endpoint.ts';
import type { RaftHost } from '../../src/index.ts';
import { memoryNetwork } from '../../src/transport/memory.ts';
import { SimulatedHosts } from '../support/simulated-hosts.ts';

/** Starts one group for each of `leaders`, on all hosts. */
async function hostsLedBy(ids: readonly string[], leaders: readonly string[]) {
  const world = new SimulatedHosts();
  const hosts: RaftHost[] = [];
  for (const id of ids) hosts.push(await world.host(id));
  const groups = [];
  for (const [at, to] of leaders.entries()) {
    const nodes = await world.bootstrap(`g${at}`, hosts);
    await world.advance(200);
    const leader = nodes.find((node) => node.status().role === 'leader');
    if (leader !== undefined && leader.id !== to) await world.settle(leader.transferLeadership(to));
    groups.push(nodes);
  }
  await world.advance(200);
  const closingMs = async (count: number): Promise<number> => {
    const beganAt = world.nowMs;
    await world.settle(Promise.all(hosts.slice(0, count).map((host) => host.close())));
    return world.nowMs - beganAt;
  };
  return { world, hosts, groups, closingMs };
}

describe('hosts that lead different groups and close together', () => {
  it('hand each group over to a host that stays', async () => {
    const { world, groups, closingMs } = await hostsLedBy([...'abcde'], ['a', 'b']);
    expect(await closingMs(2)).toBeLessThan(50);
    await world.advance(20);
    for (const nodes of groups)
      expect(nodes.slice(2).filter((node) => node.status().role === 'leader')).toHaveLength(1);
  });

  it('wait for no transfer if none stays', async () => {
    const { closingMs } = await hostsLedBy([...'abc'], ['a', 'b']);
    expect(await closingMs(3)).toBeLessThan(50);
  });
});

/** Opens the groups on the endpoints `a` and `b`. `lost` records the losses that are reported to the groups of `b`. */
async function endpointsWith(groups: readonly string[]) {
  const network = memoryNetwork();
  const due: (() => void)[] = [];
  const clock = {
    now: () => 0,
    wall: () => 0,
    setTimer: () => ({ timer: null }),
    clearTimer: () => {},
    endOfTurn: (callback: () => void) => void due.push(callback),
  };
  const lost: string[] = [];
  const open = async (id: string) => {
    const transport = network.transport(id);
    const endpoint = new SharedEndpoint(id, transport, clock);
    const identity = { id, incarnation: '00000000000000aa', boot: 1, clusterId: null };
    await endpoint.open(identity, () => {});
    const views = groups.map((group) => endpoint.forGroup(group, () => {}));
    for (const [at, view] of views.entries()) {
      const peerLost = (peer: string): void => void lost.push(`${id} lost ${peer} in ${groups[at]}`);
      await view.open({ identity, receive: () => {}, observe: () => {}, peerLost });
      view.setPeers([...'ab'].map((peer) => ({ id: peer, incarnation: null, address: peer })));
    }
    return { transport, endpoint, views };
  };
  const a = await open('a');
  await open('b');
  const endTurn = async (): Promise<void> => {
    for (const callback of due.splice(0)) callback();
    await Promise.resolve();
  };
  return { a, lost, endTurn };
}

describe('the notice of a closed replica', () => {
  it('reports a loss in that group only', async () => {
    const { a, lost, endTurn } = await endpointsWith(['orders', 'users']);
    await a.views[0]?.close();
    await endTurn();
    expect(lost).toEqual(['b lost a in orders']);
  });

  it('is shared by the groups that close in one turn', async () => {
    const { a, lost, endTurn } = await endpointsWith(Array.from({ length: 1000 }, (_, at) => `g${at}`));
    for (const view of a.views) await view.close();
    await endTurn();
    expect(new Set(lost).size).toBe(1000);
    expect(a.transport.stats().messagesSent).toBe(2);
  });

  it('has the rest of the turn to leave before the transport drops the peer', async () => {
    const { a, lost, endTurn } = await endpointsWith(['orders']);
    const droppedAfterSend = (): number => {
      a.endpoint.hostNotices.send('b', {});
      return a.transport.stats().droppedUnknownPeer;
    };
    await a.views[0]?.close();
    expect([lost, droppedAfterSend()]).toEqual([['b lost a in orders'], 0]);
    await endTurn();
    expect(droppedAfterSend()).toBe(1);
  });

  it('is ignored where it is malformed or names an unknown group', async () => {
    const { a, lost, endTurn } = await endpointsWith(['orders']);
    for (const closed of [null, 7, 'orders', [null, ['orders'], 'other']])
      a.endpoint.hostNotices.send('b', { closed });
    await endTurn();
    expect(lost).toEqual([]);
  });
});
