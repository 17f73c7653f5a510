import { describe, expect, it } from 'vitest';
import type { Peer } from '../../../src/transport/contract.ts';
import { tcpTransport } from '../../../src/transport/tcp/transport.ts';
import { envelope, identityOf, OTHER_INCARNATION, type RawPeer, TcpWorld, until, wait } from './world.ts';

const world = TcpWorld.perTest();

/** Starts a fake peer that records the connections that it accepts. */
async function recordingPeer(id: string): Promise<{ readonly peer: Peer; readonly connections: RawPeer[] }> {
  const connections: RawPeer[] = [];
  const peer = await world.welcome(id, (raw) => connections.push(raw));
  return { peer, connections };
}

describe('the outbound connections of a TCP endpoint', () => {
  it('are shared by peers with the same id and address, until the last of them is removed', async () => {
    const a = await world.open('a');
    const { peer, connections } = await recordingPeer('b');
    const wiped = { ...peer, incarnation: OTHER_INCARNATION };
    a.setPeers(peer, wiped);
    await a.waitForEvent('connected');
    a.transport.send(envelope('a', 'b'));
    a.transport.send({ ...envelope('a', 'b'), to: wiped });
    await until(() => (connections[0]?.bodies.length ?? 0) >= 3, 'the hello and two messages');
    a.setPeers(wiped);
    a.transport.send({ ...envelope('a', 'b'), to: wiped });
    await until(
      () => (connections[0]?.bodies.length ?? 0) >= 4,
      'a message after the other peer was removed',
    );
    expect(connections.length).toBe(1);
    a.setPeers();
    await connections[0]?.waitForClose();
  });

  it('stay open when setPeers() is given the same peers in any order', async () => {
    const a = await world.open('a');
    const b = await recordingPeer('b');
    const c = await recordingPeer('c');
    a.setPeers(b.peer, c.peer);
    await until(() => a.events.length === 2, 'both connections');
    for (let i = 0; i < 20; i += 1) {
      a.setPeers(b.peer, c.peer);
      a.setPeers(c.peer, b.peer);
      await wait(1);
    }
    a.transport.setIdentity(identityOf('a', '1111111111111111'));
    a.transport.send(envelope('a', 'b'));
    await until(() => (b.connections[0]?.bodies.length ?? 0) >= 2, 'the hello and a message');
    expect([b.connections.length, c.connections.length]).toEqual([1, 1]);
    expect(a.events.map(({ kind }) => kind)).toEqual(['connected', 'connected']);
  });

  it('are redialled only for the peer whose address changed', async () => {
    const a = await world.open('a');
    const b = await recordingPeer('b');
    const moved = await recordingPeer('b');
    const c = await recordingPeer('c');
    a.setPeers(b.peer, c.peer);
    await until(() => a.events.length === 2, 'both connections');
    a.setPeers(moved.peer, c.peer);
    await b.connections[0]?.waitForClose();
    await until(() => moved.connections.length === 1, 'the connection to the new address');
    expect(b.connections.length).toBe(1);
    expect(c.connections.map(({ closed }) => closed)).toEqual([false]);
  });
});

describe('a TCP endpoint that is listed among its own peers', () => {
  it('dials another incarnation of its id only if that is at a different address', async () => {
    const a = await world.open('a');
    const duplicate = await recordingPeer('a');
    a.setPeers(
      a,
      { id: 'a', incarnation: OTHER_INCARNATION, address: a.address },
      { id: 'a', incarnation: null, address: a.address },
    );
    await wait(20);
    expect(a.events).toEqual([]);
    a.setPeers(a, { ...duplicate.peer, incarnation: OTHER_INCARNATION });
    expect(await a.waitForEvent('connected')).toEqual({ kind: 'connected', peer: 'a' });
    // After the endpoint takes on that incarnation, the peer entry refers to the endpoint itself.
    a.transport.setIdentity(identityOf('a', null, OTHER_INCARNATION));
    await duplicate.connections[0]?.waitForClose();
  });
});

describe('the `observe` callback that receives transport events', () => {
  it('that calls setPeers() during another setPeers() call overrides the peer list of that outer call', async () => {
    const transport = tcpTransport({ listen: '127.0.0.1:0', reconnect: { fromMs: 1, toMs: 1 } });
    const eventKinds: string[] = [];
    await transport.open({
      identity: identityOf('a'),
      receive: () => {},
      observe: (event) => {
        eventKinds.push(event.kind);
        transport.setPeers([]);
      },
    });
    transport.setPeers([
      { id: 'lost', incarnation: null, address: 'nowhere' },
      { id: 'lost', incarnation: null, address: 'nowhere either' },
    ]);
    await wait(20);
    expect(eventKinds).toEqual(['disconnected']);
    await transport.close();
  });
});
