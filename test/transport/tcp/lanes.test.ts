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
    const b = await world.welcome(
      'b',
      (raw) => {
        connections.push(raw);
        if (connections.length === 1) raw.socket.pause();
      },
      { hasUrgentLane: true },
    );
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

  it('use the data connection until the peer has accepted the urgent one', async () => {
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
    const b = await world.welcome('b', (raw) => connections.push(raw), { hasUrgentLane: true });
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
