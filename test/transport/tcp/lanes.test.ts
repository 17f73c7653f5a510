import { describe, expect, it } from 'vitest';
import { decodeHello } from '../../../src/transport/handshake.ts';
import { decodeEnvelope } from '../../../src/transport/wire.ts';
import { append, envelope, type RawPeer, TcpWorld, until } from './world.ts';

const world = TcpWorld.perTest();

const EMPTY = new Uint8Array(0);
const vote = envelope('a', 'b', { kind: 'VoteResponse', term: 1, granted: true });

describe('urgent messages such as heartbeats', () => {
  it('do not wait behind megabytes of data that the peer is not reading', async () => {
    const a = await world.open('a');
    const connections: RawPeer[] = [];
    const b = await world.welcome('b', (raw) => {
      connections.push(raw);
      if (connections.length > 1) return;
      raw.socket.pause();
      raw.frame(EMPTY);
    });
    a.setPeers(b);
    await until(() => connections.length === 2, 'the second connection');
    expect(connections.map(({ bodies }) => decodeHello(bodies[0] ?? EMPTY))).toMatchObject([
      { lane: 'data' },
      { lane: 'urgent' },
    ]);
    for (let i = 1; i <= 12; i += 1) a.transport.send(envelope('a', 'b', append(2 ** 20, i)));
    await until(() => {
      a.transport.send(vote);
      return (connections[1]?.bodies.length ?? 0) > 1;
    }, 'a vote');
    expect(decodeEnvelope(connections[1]?.bodies[1] ?? EMPTY)).toEqual(vote);
    expect(connections[0]?.bodies.length).toBe(1);
    expect(a.transport.stats().queuedBytes).toBeGreaterThan(2 ** 20);
  });

  it('use the data connection when the peer does not support a separate urgent connection', async () => {
    const a = await world.open('a');
    const connections: RawPeer[] = [];
    a.setPeers(await world.welcome('b', (raw) => connections.push(raw)));
    await a.waitForEvent('connected');
    a.transport.send(envelope('a', 'b', append(10)));
    a.transport.send(vote);
    await until(() => connections[0]?.bodies.length === 3, 'the hello and two messages');
    expect(connections.length).toBe(1);
  });

  it('use the data connection while a lost urgent connection is reopened', async () => {
    const a = await world.open('a');
    const connections: RawPeer[] = [];
    const b = await world.welcome('b', (raw) => {
      connections.push(raw);
      if (connections.length === 1) raw.frame(EMPTY);
    });
    a.setPeers(b);
    await until(() => connections.length === 2, 'the second connection');
    connections[1]?.socket.destroy();
    await until(() => {
      a.transport.send(vote);
      return (connections[0]?.bodies.length ?? 0) > 1;
    }, 'a vote on the data connection');
    await until(() => connections.length === 3, 'a new connection');
    expect(decodeHello(connections[2]?.bodies[0] ?? EMPTY)).toMatchObject({ lane: 'urgent' });
    expect(a.events).toEqual([{ kind: 'connected', peer: 'b' }]);
  });

  it('cause no transport events at the receiver when the connections that carry them open and close', async () => {
    const [a, b] = await world.pair();
    await a.reach(b);
    a.setPeers();
    const c = await world.open('c');
    c.setPeers(b);
    await c.reach(b);
    await b.transport.close();
    expect(await c.waitForEvent('disconnected')).toMatchObject({ peer: 'b' });
    expect(b.events).toEqual([]);
  });
});

describe('newer message kinds that an older peer may not support', () => {
  const request = envelope('a', 'b', {
    kind: 'ProposeRequest',
    requestId: { boot: 1, sequence: 1 },
    leaderTerm: 1,
    proposals: [],
  });
  const hostHeartbeat = envelope('a', 'b', { kind: 'HostWord', sequence: 1, body: Uint8Array.of(1) });

  it('forwarded proposals are sent only after the peer advertises support, even if it does so late', async () => {
    const a = await world.open('a', { keepAliveMs: 20 });
    let data: RawPeer | undefined;
    const b = await world.welcome('b', (raw) => {
      data ??= raw;
      // The peer replies to each ping, and advertises no features.
      raw.onBody = (body) => {
        if (body.length === 0) raw.frame(EMPTY);
      };
    });
    a.setPeers(b);
    await a.waitForEvent('connected');
    const receivedCount = (): number => data?.bodies.filter((body) => body.length > 0).length ?? 0;
    a.transport.send(request);
    a.transport.send(vote);
    await until(() => receivedCount() === 2, 'the hello and the vote');
    expect(a.transport.stats().droppedDisconnected).toBe(1);
    await until(() => data?.bodies.some((body) => body.length === 0) === true, 'a keep-alive ping');
    a.transport.send(request);
    expect(a.transport.stats().droppedDisconnected).toBe(2);
    for (let i = 0; i < 2; i += 1) data?.frame(EMPTY);
    await until(() => {
      a.transport.send(request);
      return receivedCount() > 2;
    }, 'the request');
    expect(decodeEnvelope(data?.bodies.findLast((body) => body.length > 0) ?? EMPTY)).toEqual(request);

    // Two unsolicited keep-alive frames advertise forwarding, but not host heartbeats.
    const { droppedDisconnected } = a.transport.stats();
    a.transport.send(hostHeartbeat);
    expect(a.transport.stats().droppedDisconnected).toBe(droppedDisconnected + 1);
  });

  it.each([request, hostHeartbeat])(
    'forwarded proposals and host heartbeats are delivered between two endpoints of this release (case %#)',
    async (message) => {
      const [a, b] = [await world.open('a'), await world.open('b')];
      a.setPeers(b);
      await until(() => {
        a.transport.send(message);
        return b.received.length > 0;
      }, 'the message');
      expect(b.received[0]).toEqual(message);
    },
  );
});
