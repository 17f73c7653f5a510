import { type AddressInfo, createServer, type Socket } from 'node:net';
import { describe, expect, it } from 'vitest';
import { freePorts } from '../../lab/worlds/world/processes/free-ports.ts';
import { connect, type Dial } from '../../src/client/index.ts';
import { hooks, RaftHost, type StateMachineHooks } from '../../src/index.ts';
import { nodeClock } from '../../src/platform/system/node-clock.ts';
import { memoryStorage } from '../../src/storage/index.ts';
import { memoryNetwork, tcpTransport } from '../../src/transport/index.ts';
import { tcpDial } from '../../src/transport/tcp/dial.ts';
import { linksBetween } from '../support/cluster.ts';
import { clientProcess } from '../support/hosted-cluster.ts';
import { type Node, SimulatedHosts } from '../support/simulated-hosts.ts';

const ids = ['a', 'b', 'c'];
const members = ids.map((id) => ({ id, address: id }));

/** Three hosts. The query `block N` blocks the first replica that runs it for N ms, and `wait N` only takes that long. */
async function start(longQueries: StateMachineHooks['longQueries'] = true) {
  const world = new SimulatedHosts();
  const runs: string[] = [];
  const hosts = new Map<string, RaftHost>();
  const nodes: Node[] = [];
  for (const id of ids) {
    const query = async (text: string): Promise<number> => {
      const [kind, ms] = text.split(' ');
      if (ms === undefined || runs.push(id) > 1) return 0;
      const resume = kind === 'block' ? world.machine(id).pause() : () => {};
      await world.simulation.sleep(1000 * Number(ms));
      resume();
      return Number(ms);
    };
    const stateMachine = { apply: () => 0, query, [hooks]: { longQueries } };
    const host = await world.host(id);
    hosts.set(id, host);
    nodes.push(
      await world.settle(host.open('g', { stateMachine, bootstrap: { members }, serveClients: true })),
    );
  }
  const { clock, random, dial: inner } = clientProcess(world, 'client').platform;
  const channels = new Map<string, ReturnType<Dial>>();
  const sent = { messages: 0 };
  /** A proxy, which cuts a new connection that the replica has not accepted after this time. */
  const proxy = { timeoutMs: 60_000 };
  const dial: Dial = (to, hello, owner) => {
    const timer = clock.setTimer(proxy.timeoutMs, () => channel.close('cut by a proxy'));
    const opened: typeof owner.opened = (welcome) => {
      clock.clearTimer(timer);
      owner.opened(welcome);
    };
    const channel = inner(to, hello, { ...owner, opened });
    const send = channel.send.bind(channel);
    channel.send = (message) => {
      sent.messages += 1;
      send(message);
    };
    channels.set(to.id, channel);
    return channel;
  };
  const client = connect<number, number, string, number>({
    members,
    group: 'g',
    platform: { clock, random, dial },
  });
  await world.settle(client.propose(1));
  await world.advance(100);
  const leader = nodes.find((node) => node.status().role === 'leader') as Node;
  /** Starts a read, and lets it reach the leader. */
  const begin = async (query: string, timeoutMs = 10_000) => {
    const outcome = client.read(query, { timeoutMs }).catch((error: unknown) => error);
    await world.advance(50);
    return { outcome: () => world.settle(outcome) };
  };
  const cutOff = (from: readonly string[]) => world.network.cut(linksBetween([leader.id], from));
  return { world, client, leader, hosts, runs, channels, sent, proxy, begin, cutOff };
}

describe('a long query that blocks its replica', () => {
  it('is answered by that replica, while commands and later reads go to the new leader', async () => {
    const { world, client, leader, runs, begin } = await start();
    const read = await begin('block 5000');
    await world.settle(
      Promise.all([client.read('quick', { timeoutMs: 3000 }), client.propose(1, { timeoutMs: 3000 })]),
    );
    expect([await read.outcome(), runs]).toEqual([5000, [leader.id]]);
  });

  it('times out, and is not resent after the client has closed the silent connection', async () => {
    const { leader, runs, begin } = await start();
    const read = await begin('block 40000', 30_000);
    const message = expect.stringContaining(`not resent while ${leader.id} may still be running it`);
    expect([await read.outcome(), runs]).toMatchObject([{ reason: 'timed-out', message }, [leader.id]]);
  });

  it('fails when the replica returns, if its connection has not lasted', async () => {
    const { leader, runs, begin } = await start();
    const read = await begin('block 15000', 50_000);
    expect([await read.outcome(), runs]).toMatchObject([{ reason: 'connection-lost' }, [leader.id]]);
  });

  it.each([300, 60_000])(
    'is not resent behind a proxy that cuts it, and new connections after %i ms',
    async (timeoutMs) => {
      const { leader, runs, channels, proxy, begin } = await start();
      const read = await begin('block 4000');
      proxy.timeoutMs = timeoutMs;
      channels.get(leader.id)?.close('cut by a proxy');
      expect([await read.outcome(), runs]).toMatchObject([{ reason: 'connection-lost' }, [leader.id]]);
    },
  );

  it.each([100, 12_000])('is resent if the process is killed after %i ms', async (afterMs) => {
    const { world, leader, runs, begin } = await start();
    const read = await begin('block 40000', 30_000);
    await world.advance(afterMs);
    world.machine(leader.id).kill();
    expect([await read.outcome(), runs.length]).toEqual([0, 2]);
  });

  it('is resent if the replica is removed from the cluster', async () => {
    const { world, leader, hosts, begin } = await start();
    const read = await begin('block 40000', 30_000);
    await world.advance(12_000);
    const others = [...hosts.values()].map((host) => host.nodes.get('g') as unknown as Node);
    const next = others.find((node) => node !== leader && node.status().role === 'leader') as Node;
    await world.settle(next.changeMembership({ remove: [leader.id] }));
    expect(await read.outcome()).toBe(0);
  });

  it.each([
    ['nothing is declared', false, 2],
    ['another query is declared', (query: string) => query === 'other', 2],
    ['it is declared', (query: string) => query.startsWith('block'), 1],
  ])('fails over unless its state machine declares it (%s)', async (_, longQueries, count) => {
    const { runs, begin } = await start(longQueries);
    await (await begin('block 5000')).outcome();
    expect(runs).toHaveLength(count);
  });
});

describe('a long query fails over', () => {
  it('if the leader had lost power before the call', async () => {
    const { world, leader, begin, cutOff } = await start();
    cutOff([...ids, 'client']);
    world.machine(leader.id).kill({ power: true });
    expect(await (await begin('wait 1', 3000)).outcome()).toBe(1);
  });

  it('if it has not started on a leader that is cut off from its peers', async () => {
    const { leader, runs, begin, cutOff } = await start();
    cutOff(ids);
    expect(await (await begin('wait 1', 3000)).outcome()).toBe(1);
    expect(runs).not.toContain(leader.id);
  });

  it('but not from a former leader that has started it', async () => {
    const { world, leader, runs, begin } = await start();
    const read = await begin('wait 3000');
    await world.settle(leader.transferLeadership());
    expect([await read.outcome(), runs]).toEqual([3000, [leader.id]]);
  });

  it('if its connection is reset, and the replica accepts a new one at once', async () => {
    const { leader, channels, begin } = await start();
    const read = await begin('wait 20000');
    channels.get(leader.id)?.close('reset');
    expect(await read.outcome()).toBe(0);
  });

  it('if its group is removed from a host that keeps running', async () => {
    const { world, leader, hosts, begin } = await start();
    const read = await begin('wait 20000');
    await world.settle((hosts.get(leader.id) as RaftHost).remove('g'));
    expect(await read.outcome()).toBe(0);
  });
});

it('only the first of consecutive long queries takes an extra round trip', async () => {
  const { world, client, sent } = await start();
  sent.messages = 0;
  for (let count = 0; count < 10; count += 1) await world.settle(client.read('quick'));
  expect(sent.messages).toBe(11);
});

it('`open` refuses an invalid declaration', async () => {
  await expect(start('all' as never)).rejects.toThrow('longQueries: expected');
});

const ignore = (): void => {};

function isAbsent(dial: Dial, address: string): Promise<boolean> {
  return new Promise((resolve) => {
    const owner = {
      opened: ignore,
      receive: ignore,
      absent: () => resolve(true),
      closed: () => resolve(false),
    };
    dial({ id: 'a', address }, { group: 'g' }, owner);
  });
}

it.each([
  ['does not answer the handshake', false, ignore],
  ['closes the connection', false, (socket: Socket) => socket.end()],
  ['resets the connection', false, (socket: Socket) => socket.once('data', () => socket.resetAndDestroy())],
  ['has stopped listening', true, null],
])('over TCP, a replica that %s counts as absent: %s', async (_, expected, serve) => {
  const server = createServer((socket) => serve?.(socket.on('error', () => {}).resume()));
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  const address = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  if (serve === null) server.close();
  const handshakeTimeoutMs = serve === ignore ? 20 : 60_000;
  const dial = tcpDial({ clock: nodeClock(), tls: null, handshakeTimeoutMs, keepAliveMs: 10 });
  expect(await isAbsent(dial, address)).toBe(expected);
  server.close();
});

it('a replica that has no such group, or no endpoint, counts as absent', async () => {
  const network = memoryNetwork();
  expect(await isAbsent(network.dial, 'a')).toBe(true);
  const [port] = await freePorts(1);
  const listen = `127.0.0.1:${port}`;
  await using _ = await RaftHost.open({
    id: 'a',
    storage: memoryStorage(),
    transport: tcpTransport({ listen }),
  });
  const dial = tcpDial({ clock: nodeClock(), tls: null, handshakeTimeoutMs: 60_000, keepAliveMs: 60_000 });
  expect(await isAbsent(dial, listen)).toBe(true);
});
