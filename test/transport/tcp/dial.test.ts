import { once } from 'node:events';
import { type AddressInfo, createServer, type Socket } from 'node:net';
import { expect, it, onTestFinished } from 'vitest';
import { nodeClock } from '../../../src/platform/system/node-clock.ts';
import { encodeRecords, recordKinds } from '../../../src/transport/channels/client-records.ts';
import type { ClientChannel } from '../../../src/transport/client-channel.ts';
import { encodeClientWelcome } from '../../../src/transport/client-handshake.ts';
import { encodeFrame } from '../../../src/transport/frame.ts';
import { tcpDial } from '../../../src/transport/tcp/dial.ts';
import { TurnlessClock } from '../../node/manual-clock.ts';
import { TestChannel } from './client-world.ts';

/** Starts a server that welcomes clients and then never sends anything. */
async function openUnresponsive(id: string) {
  const server = createServer((socket) => {
    const payload = encodeClientWelcome({ id, clusterId: null, messageBytesMax: 1000, version: 1002 });
    socket.once('data', () => {
      socket.write(encodeFrame(payload));
      socket.once('data', () =>
        socket.write(encodeRecords([{ kind: recordKinds.answer, channel: 1, payload }])),
      );
    });
  });
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  onTestFinished(() => void server.close());
  const { port } = server.address() as AddressInfo;
  return { id, address: `127.0.0.1:${port}` };
}

it('a client that sends to only one replica pings all its connections, and so detects every unresponsive replica', async () => {
  const dial = tcpDial({ clock: nodeClock(), tls: null, handshakeTimeoutMs: 5000, keepAliveMs: 20 });
  const replicas = [await openUnresponsive('a'), await openUnresponsive('b')];
  const opened: ClientChannel[] = [];
  const ended = replicas.map(
    (replica) =>
      new Promise((resolve) => {
        const channel = dial(
          replica,
          { group: 'default' },
          { opened: () => opened.push(channel), receive: () => {}, closed: resolve },
        );
      }),
  );
  await expect.poll(() => opened.length).toBe(2);
  opened[0]?.send(new Uint8Array([1]));
  expect(await Promise.all(ended)).toEqual(Array(2).fill('no keep-alive reply for 60 ms'));
});

it('a client waits longer after each timeout at a replica that is too busy to accept its connection', async () => {
  const server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  onTestFinished(() => void server.close());
  const replica = { id: 'a', address: `127.0.0.1:${(server.address() as AddressInfo).port}` };
  const clock = new TurnlessClock();
  const dial = tcpDial({ clock, tls: null, handshakeTimeoutMs: 5000, keepAliveMs: 2000 });
  const attempt = async (onHello: (socket: Socket) => void): Promise<string | undefined> => {
    const channel = new TestChannel(replica, 'g', dial);
    const [socket] = (await once(server, 'connection')) as [Socket];
    await once(socket, 'data');
    onHello(socket.on('error', () => {}));
    return (await channel.settled).closeReasons[0];
  };
  const ignore = (): void => clock.advance(3_600_000);
  for (const ms of [5000, 10_000, 20_000, 40_000, 40_000])
    expect(await attempt(ignore)).toBe(`no response within ${ms} ms`);
  await attempt((socket) => socket.destroy());
  expect(await attempt(ignore)).toBe('no response within 5000 ms');

  // An address that does not complete the TCP handshake has no queue in which to wait.
  const unconnected = new TestChannel(replica, 'g', dial);
  ignore();
  expect(unconnected.closeReasons).toEqual(['no response within 5000 ms']);
});
