import { describe, expect, it, vi } from 'vitest';
import { Firewall } from '../../../lab/scenarios/features/tcp/firewall.ts';
import { type SimulatedNet, TcpStacks } from '../../../lab/scenarios/features/tcp/net.ts';
import { SimulatedClock } from '../../../lab/worlds/world/simulated/engine/clock.ts';
import { SimulatedProcess } from '../../../lab/worlds/world/simulated/engine/process.ts';
import { Simulation } from '../../../lab/worlds/world/simulated/engine/simulation.ts';
import { SimulatedNetwork } from '../../../lab/worlds/world/simulated/network/network.ts';
import { dialTiming } from '../../../src/client/options.ts';
import type { Message } from '../../../src/raft/message.ts';
import { tcpDial } from '../../../src/transport/tcp/dial.ts';
import { TcpEndpoint } from '../../../src/transport/tcp/transport.ts';
import { tcpSettings } from '../../../src/transport/tcp-settings.ts';
import { append, envelope, identityOf } from './world.ts';

const KiB = 1024;
const URGENT: Message = { kind: 'BootstrapQuery', members: [] };
const links = [
  { from: 'a', to: 'b' },
  { from: 'b', to: 'a' },
];

/** Connects the replicas a and b over simulated TCP. A firewall forgets connections that are idle for 10 s. */
async function connected({ latencyMs = 1, bytesPerSecond = null as number | null, electionMs = 500 } = {}) {
  const simulation = new Simulation({ seed: 1 });
  const latency = { fromUs: latencyMs * 1000, toUs: latencyMs * 1000 };
  const quality = { latency, lossPerMille: 0, duplicatePerMille: 0, bytesPerSecond };
  const network = new SimulatedNetwork({ simulation, random: simulation.random.stream('network'), quality });
  const stacks = new TcpStacks(network, new Firewall(network, 10_000, () => {}));
  const pass = (ms: number) => simulation.run({ atUs: simulation.nowUs + ms * 1000 });
  const start = (name: string, machine: string) => {
    const process = new SimulatedProcess(simulation, name);
    const clock = new SimulatedClock({ simulation, name }).forProcess(process);
    const net = stacks.forProcess({ process, machine, bufferBytes: 4 * KiB, resetsPerMille: 0 });
    return { process, clock, net };
  };
  const open = (id: string, peer: string) => {
    const { process, clock, net } = start(id, id);
    const platform = { clock, random: simulation.random.stream(id) };
    const transport = new TcpEndpoint({
      ...tcpSettings({ listen: `${id}:1`, insecure: true, platform }),
      net,
    });
    const replica = { process, net, transport, received: 0, events: [] as string[] };
    transport.serveClients('g', (channel) => ({ receive: (message) => channel.send(message), closed() {} }));
    transport.setPeers([{ id: peer, incarnation: null, address: `${peer}:1` }]);
    transport.open({
      identity: identityOf(id),
      receive: () => replica.received++,
      observe: ({ kind }) => replica.events.push(kind),
      peerLost: () => replica.events.push('lost'),
      electionTimeoutMinMs: () => electionMs,
    });
    return replica;
  };
  const [a, b] = [open('a', 'b'), open('b', 'a')];
  await pass(5000 + 10 * latencyMs);
  for (const { events } of [a, b]) events.length = 0;

  /** Repeats `act` every 100 ms, for `forMs` or until `isDone`. Returns the time that has passed. */
  const repeat = async (act: () => void, forMs: number, isDone = () => false): Promise<number> => {
    let ms = 0;
    for (; ms < forMs && !isDone(); ms += 100) {
      act();
      await pass(100);
    }
    return ms;
  };
  const send = (message: Message) => () => a.transport.send(envelope('a', 'b', message));
  const untilReceived = (message: Message): Promise<number> => {
    const before = b.received;
    return repeat(send(message), 30_000, () => b.received > before);
  };
  const cut = () => network.cut(links);
  const connectClient = async () => {
    const { process, clock, net } = start('client', 'a');
    const seen = { answers: 0, isClosed: false };
    const channel = tcpDial({ clock, tls: null, net, ...dialTiming })(
      { id: 'b', address: 'b:1' },
      { group: 'g' },
      { opened() {}, receive: () => seen.answers++, closed: () => (seen.isClosed = true) },
    );
    await pass(1000);
    return Object.assign(seen, { process, net, ask: () => channel.send(Uint8Array.of(1)) });
  };
  const slowDown = (ms: number) =>
    network.override(links, { latency: { fromUs: ms * 1000, toUs: ms * 1000 } });
  const until = async (isTrue: () => boolean): Promise<void> => {
    expect(await simulation.run({ atUs: simulation.nowUs + 30_000_000, when: isTrue })).toBe('condition');
  };
  const pause = async (process: SimulatedProcess, ms: number): Promise<void> => {
    const resume = process.holdPaused();
    await pass(ms);
    resume();
  };
  return { a, b, pass, repeat, send, untilReceived, cut, slowDown, until, pause, connectClient };
}

const attemptOf = ({ sockets }: SimulatedNet) => [...sockets].find(({ connecting }) => connecting);

describe('between replicas', () => {
  it.each([
    ['an urgent message', URGENT, 1500],
    ['an entry', append(10), 3000],
    ['a large entry', append(64 * KiB), 3000],
  ])('%s arrives soon after a firewall has forgotten the idle connections', async (_, message, withinMs) => {
    const { pass, untilReceived } = await connected();
    await pass(20_000);
    expect(await untilReceived(message)).toBeGreaterThan(1000);
    await pass(20_000);
    expect(await untilReceived(message)).toBeLessThanOrEqual(withinMs);
  });

  it('an entry arrives soon if heartbeats have kept only the urgent connection alive', async () => {
    const { a, repeat, send, untilReceived } = await connected();
    await repeat(send(URGENT), 20_000);
    expect(await untilReceived(append(10))).toBeLessThanOrEqual(2000);
    expect(a.events).toEqual(['disconnected', 'connected']);
  });

  it('a replica replaces its own connections when its peer has had to', async () => {
    const { a, b, pass, untilReceived } = await connected();
    await pass(20_000);
    await untilReceived(URGENT);
    await pass(2000);
    b.transport.send(envelope('b', 'a', append(10)));
    await pass(10);
    expect(a.received).toBe(1);
  });

  it.each([
    [3500, 10],
    [5000, 10],
    [5000, 4 * KiB],
  ])('after a partition of %i ms, entries of %i bytes flow again within a second', async (forMs, bytes) => {
    const { repeat, send, untilReceived, cut } = await connected();
    const sendBoth = () => [URGENT, append(bytes)].map((message) => send(message)());
    await repeat(sendBoth, 1000);
    const heal = cut();
    await repeat(sendBoth, forMs);
    heal();
    expect(await untilReceived(append(bytes))).toBeLessThanOrEqual(900);
  });

  it('idle connections carry nothing', async () => {
    const { a, pass, untilReceived } = await connected();
    await untilReceived(URGENT);
    await pass(5000);
    const { bytesSent } = a.transport.stats();
    await pass(60_000);
    expect(a.transport.stats().bytesSent).toBe(bytesSent);
  });

  it('a paused peer keeps its data connection, and gets every entry', async () => {
    const { a, b, pass, repeat, send } = await connected();
    const resume = b.process.holdPaused();
    await repeat(send(append(10)), 5000);
    resume();
    await pass(5000);
    expect([b.received, a.events, b.events]).toEqual([50, [], []]);
  });

  it('a replica that is paused while it awaits an answer keeps its connections', async () => {
    const { a, b, pass, repeat, send } = await connected({ latencyMs: 100 });
    const both = () => [URGENT, append(10)].map((message) => send(message)());
    await repeat(both, 1000);
    const resume = a.process.holdPaused();
    await pass(8000);
    resume();
    await repeat(both, 1000);
    await pass(5000);
    expect([b.received, a.events, b.events]).toEqual([40, [], []]);
  });

  it('a large entry crosses a slow link on its first connection, beside heartbeats', async () => {
    const { a, b, repeat, send } = await connected({ bytesPerSecond: 8 * KiB });
    send(append(256 * KiB))();
    await repeat(send(URGENT), 60_000);
    await repeat(() => {}, 2000);
    expect([b.received, a.events]).toEqual([601, []]);
  });

  it('a distant peer keeps its connections', async () => {
    const { a, b, pass, repeat, send } = await connected({ latencyMs: 800 });
    await repeat(() => [URGENT, append(10)].map((message) => send(message)()), 20_000);
    await pass(2000);
    expect([b.received, a.events]).toEqual([400, []]);
  });

  it.each([1600, 2400])(
    'a round trip of %i ms causes no redial of a connection in use if the election timeout is longer',
    async (ms) => {
      const { a, repeat, send, slowDown } = await connected({ electionMs: 2500 });
      const both = () => [URGENT, append(10)].map((message) => send(message)());
      await repeat(both, 1000);
      slowDown(ms / 2);
      expect(await repeat(both, 10_000, () => attemptOf(a.net) !== undefined)).toBe(10_000);
    },
  );

  it.each([
    ['an urgent message', URGENT, 1500],
    ['an entry', append(10), 3000],
  ])('a long election timeout does not delay %s on forgotten connections', async (_, message, withinMs) => {
    const { pass, untilReceived } = await connected({ electionMs: 5000 });
    await pass(20_000);
    expect(await untilReceived(message)).toBeLessThanOrEqual(withinMs);
  });

  it('a long election timeout does not delay an entry if only the data connection is forgotten', async () => {
    const { repeat, send, untilReceived } = await connected({ electionMs: 5000 });
    await repeat(send(URGENT), 20_000);
    expect(await untilReceived(append(10))).toBeLessThanOrEqual(2000);
  });

  describe.each([1600, 1900, 2400, 4000])('an idle link whose round trip has risen to %i ms', (ms) => {
    // The outcome depends on which keep-alive pings are in transit, and those are sent every 2 s.
    const phasesMs = [0, 400, 800, 1200, 1600];

    it.each([
      ['urgent messages', [URGENT]],
      ['entries', [append(10)]],
      ['messages of either kind', [URGENT, append(10)]],
    ])('loses no %s', async (_, messages) => {
      for (const phaseMs of phasesMs) {
        const { a, b, pass, repeat, send, slowDown } = await connected({ electionMs: 5000 });
        await pass(phaseMs);
        slowDown(ms / 2);
        await repeat(() => messages.map((message) => send(message)()), 6000);
        await pass(ms);
        expect([b.received, a.events], `phase ${phaseMs}`).toEqual([60 * messages.length, []]);
      }
    });

    it('loses nothing if heartbeats have kept its urgent connection in use', async () => {
      for (const phaseMs of phasesMs) {
        const { a, b, pass, repeat, send, slowDown } = await connected({ electionMs: 5000 });
        await repeat(send(URGENT), 500);
        slowDown(ms / 2);
        await repeat(send(URGENT), phaseMs);
        await repeat(() => [URGENT, append(10)].map((message) => send(message)()), 6000);
        await pass(ms);
        expect([b.received, a.events], `phase ${phaseMs}`).toEqual([125 + phaseMs / 100, []]);
      }
    });
  });

  it('heartbeats that are sent while a slow connection is replaced all arrive', async () => {
    const { a, b, pass, repeat, send, until } = await connected({ latencyMs: 200 });
    const resume = b.process.holdPaused();
    send(URGENT)();
    await until(() => attemptOf(a.net) !== undefined);
    await pass(500);
    resume();
    await repeat(send(URGENT), 2000);
    await pass(1000);
    expect([b.received, a.events]).toEqual([21, []]);
  });
});

describe('input that arrives while the event loop is blocked is read before a timer acts', () => {
  it('on a new urgent connection', async () => {
    const { a, pass, send, until, pause } = await connected({ latencyMs: 20 });
    await pass(20_000);
    send(URGENT)();
    await until(() => attemptOf(a.net) !== undefined);
    const attempt = attemptOf(a.net);
    await pause(a.process, 1000);
    await pass(1000);
    expect([...a.net.sockets]).toContain(attempt);
  });

  it('on a data connection that answers just after the urgent one', async () => {
    const { a, b, pass, send, until, pause } = await connected({ latencyMs: 20 });
    const [data, urgent] = [...a.net.sockets].filter(({ isAccepted }) => !isAccepted);
    const resume = b.process.holdPaused();
    send(append(10))();
    await pass(1500);
    // Hold back the answers on the data connection, until the urgent one has answered.
    const write = vi.spyOn(data.peer, 'write').mockImplementation(() => {});
    let isAnswered = false;
    urgent?.once('data', () => (isAnswered = true));
    resume();
    await until(() => isAnswered);
    const held = write.mock.calls.flat();
    write.mockRestore();
    for (const bytes of held) data.peer.write(bytes);
    await pause(a.process, 500);
    await pass(1000);
    expect(a.events).toEqual([]);
  });

  it('on a data connection that is being dialled when the peer connects', async () => {
    const { a, b, pass, pause } = await connected({ latencyMs: 20 });
    for (const { transport } of [a, b]) transport.setPeers([]);
    await pass(1000);
    b.transport.setPeers([{ id: 'a', incarnation: null, address: 'a:1' }]);
    // The peer's hello then arrives during the pause, just before this side's connection is established.
    await pass(30);
    a.events.length = 0;
    a.transport.setPeers([{ id: 'b', incarnation: null, address: 'b:1' }]);
    await pause(a.process, 1500);
    await pass(1000);
    expect(a.events).toEqual(['connected']);
  });

  it("on a client's probes, which would otherwise prove that a paused replica was unreachable", async () => {
    const { b, pass, until, pause, connectClient } = await connected({ latencyMs: 20 });
    const client = await connectClient();
    const resume = b.process.holdPaused();
    client.ask();
    await until(() => attemptOf(client.net) !== undefined);
    for (let blocks = 0; blocks < 4; blocks += 1) {
      await pause(client.process, 600);
      await pass(1);
    }
    await pass(500);
    resume();
    await pass(1000);
    expect([client.answers, client.isClosed]).toEqual([1, false]);
  });
});

describe("a client's connection", () => {
  it('is closed soon after a firewall has forgotten it', async () => {
    const { pass, repeat, connectClient } = await connected();
    const client = await connectClient();
    await pass(20_000);
    expect(await repeat(client.ask, 30_000, () => client.isClosed)).toBeLessThanOrEqual(2000);
    expect(client.net.sockets.size).toBe(0);
  });

  it('is closed soon although the first connection that tests the replica is reset', async () => {
    const { pass, repeat, connectClient } = await connected();
    const client = await connectClient();
    await pass(20_000);
    client.ask();
    const [forgotten] = client.net.sockets;
    const probe = () => [...client.net.sockets].find((socket) => socket !== forgotten && !socket.connecting);
    while (probe() === undefined) await pass(1);
    probe()?.destroy();
    expect(await repeat(client.ask, 30_000, () => client.isClosed)).toBeLessThanOrEqual(1000);
  });

  it('is closed soon after a partition has healed, instead of waiting for its retransmission', async () => {
    const { repeat, cut, connectClient } = await connected();
    const client = await connectClient();
    await repeat(client.ask, 1000);
    const heal = cut();
    await repeat(client.ask, 3500);
    heal();
    expect(await repeat(client.ask, 30_000, () => client.isClosed)).toBeLessThanOrEqual(800);
  });

  it.each([
    ['busy', 0],
    ['idle', 5000],
  ])('stays open while its replica is paused, if it was %s', async (_, idleMs) => {
    const { b, pass, repeat, connectClient } = await connected();
    const client = await connectClient();
    await pass(idleMs);
    const resume = b.process.holdPaused();
    await repeat(client.ask, 5000);
    resume();
    await pass(5000);
    expect([client.answers, client.isClosed, client.net.sockets.size, b.events]).toEqual([50, false, 1, []]);
  });
});
