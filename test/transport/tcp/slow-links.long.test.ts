import { Socket } from 'node:net';
import { describe, expect, it } from 'vitest';
import { encodeRecords, pieceBytes, recordKinds } from '../../../src/transport/channels/client-records.ts';
import {
  encodeChannelHello,
  encodeClientHello,
  encodeClientWelcome,
} from '../../../src/transport/client-handshake.ts';
import { newCounters } from '../../../src/transport/counters.ts';
import { encodeFrame } from '../../../src/transport/frame.ts';
import { FramedSocket } from '../../../src/transport/tcp/framed-socket.ts';
import { TurnlessClock } from '../../node/manual-clock.ts';
import { dialOf, newWorld, serveEcho, TestChannel } from './client-world.ts';
import { append, envelope, type RawPeer, until } from './world.ts';

const MiB = 1024 * 1024;
const NOTHING = new Uint8Array(0);
const recordOf = (kind: number, channel: number, payload: Uint8Array = NOTHING): Uint8Array =>
  encodeRecords([{ kind, channel, payload }]);

/** Returns a replica with a raw client that reads nothing, and that has been sent more than the kernel holds. */
async function withPausedClient() {
  const world = newWorld();
  const clock = new TurnlessClock();
  const a = await world.open('a', { platform: { clock } });
  const served = serveEcho(a.transport, 'g', (channel) => channel.send(Buffer.alloc(24 * MiB)));
  const raw = await world.dial(a);
  raw.socket.pause();
  raw.frame(encodeClientHello());
  raw.write(recordOf(recordKinds.open, 1, encodeChannelHello({ group: 'g' })));
  await until(() => served.size === 1, 'the channel to open');
  /** Writes to the replica, and waits until it has received the bytes. */
  const write = async (frame: Uint8Array): Promise<void> => {
    const expected = a.transport.stats().bytesReceived + frame.length;
    raw.write(frame);
    await until(() => a.transport.stats().bytesReceived >= expected, 'the bytes to arrive');
  };
  return { a, clock, raw, served, write };
}

describe('a replica whose answers are waiting for a client', () => {
  it('disconnects a client that pings but does not read', async () => {
    const { a, clock, served, write } = await withPausedClient();
    let seconds = 0;
    for (; served.size > 0 && seconds < 60; seconds += 1) {
      await write(encodeFrame(NOTHING));
      clock.advance(1000);
    }
    expect(seconds).toBeGreaterThanOrEqual(15);
    expect(a.transport.stats()).toMatchObject({ clients: 0, clientConnections: 0 });
    expect(clock.timersSet).toBe(0);
  });

  it('keeps a client that reads too slowly for the kernel to notice, but reports progress', async () => {
    const { clock, served, write } = await withPausedClient();
    for (let i = 0; i < 10; i += 1) {
      await write(recordOf(recordKinds.progress, 0));
      clock.advance(14_000);
    }
    expect(served.size).toBe(1);
  });

  it('does not count a pause of its own process against the client', async () => {
    const { clock, served } = await withPausedClient();
    // The timer that was set before the pause fires once, and is then an hour late.
    clock.advance(1000);
    const now = clock.now.bind(clock);
    clock.now = () => now() + 3_600_000;
    clock.advance(2000);
    expect(served.size).toBe(1);
  });
});

describe('while a large frame is in transit', () => {
  it('a client stays connected without replies to its pings, and reports its progress', async () => {
    const payload = encodeClientWelcome({ id: 'a', clusterId: null, messageBytesMax: 1000, version: 1002 });
    let replica: RawPeer | undefined;
    const a = await newWorld().serve('a', (raw) => {
      // Later connections are the client's probes.
      if (replica !== undefined) return;
      replica = raw;
      raw.frame(payload);
      raw.write(recordOf(recordKinds.answer, 1, payload));
    });
    const clock = new TurnlessClock();
    const client = await new TestChannel(a, 'g', dialOf({ platform: { clock } })).settled;
    client.channel.send(Uint8Array.of(1));
    const frame = recordOf(recordKinds.message, 1, new Uint8Array(pieceBytes));
    const reports = () => replica?.bodies.filter((body) => body[0] === recordKinds.progress).length;
    for (let at = 0; at < 10; at += 1) {
      clock.advance(4000);
      replica?.write(frame.subarray(at, at + 1));
      await until(() => reports() === at + 1, 'a report of progress');
    }
    replica?.write(frame.subarray(10));
    await until(() => client.received.length === 1, 'the message');
  });

  it.each(['peer', 'client'])(
    'a replica sends keep-alive frames to a %s whose ping is behind it',
    async (sender) => {
      const world = newWorld();
      const clock = new TurnlessClock();
      const a = await world.open('a', { platform: { clock } });
      const raw = sender === 'peer' ? await world.dialAs('b', a) : await world.dial(a);
      if (sender === 'client') raw.frame(encodeClientHello());
      await until(() => raw.bodies.length === 1, 'the handshake');
      const frame = encodeFrame(new Uint8Array(1000));
      for (let at = 0; at < 5; at += 1) {
        clock.advance(3000);
        raw.write(frame.subarray(at, at + 1));
        await until(() => raw.bodies.length === at + 2, 'a keep-alive frame');
      }
      expect(raw.bodies.at(-1)).toHaveLength(0);
    },
  );
});

it("a client accepts answers up to the replica's frameBytesMax, also beyond the default", async () => {
  const a = await newWorld().open('a', { frameBytesMax: 65 * MiB });
  const served = serveEcho(a.transport);
  const client = await new TestChannel(a).settled;
  for (const channel of served) channel.send(Buffer.alloc(channel.messageBytesMax ?? 0));
  await until(() => client.received.length + client.closeReasons.length > 0, 'the answer');
  expect(client.received.map(({ length }) => length)).toEqual([65 * MiB - 4]);
});

it('a closing socket whose last bytes are never read is destroyed after a second', () => {
  // A socket that is still connecting holds its writes, like one whose kernel buffer is full.
  const socket = Object.assign(new Socket(), { connecting: true });
  const clock = new TurnlessClock();
  const framed = new FramedSocket(socket, newCounters(), {
    onFrame: () => {},
    onMalformed: () => {},
    onClosed: () => {},
  });
  framed.write(encodeFrame(NOTHING));
  framed.destroySoon('done', clock);
  expect(socket.destroyed).toBe(false);
  clock.advance(1000);
  expect(socket.destroyed).toBe(true);
});

it('a message larger than queueBytesMax reaches a peer although small messages are queued before it', async () => {
  const world = newWorld();
  const [a, b] = [await world.open('a', { queueBytesMax: 100_000 }), await world.open('b')];
  a.setPeers(b);
  await a.reach(b);
  a.transport.send(envelope('a', 'b', append(10)));
  a.transport.send(envelope('a', 'b', append(200_000)));
  expect(a.transport.stats().droppedQueueFull).toBe(0);
  await until(
    () => b.received.filter(({ message }) => message.kind === 'AppendEntries').length === 2,
    'both messages',
  );
});
