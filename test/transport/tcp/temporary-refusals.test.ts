import { EventEmitter } from 'node:events';
import { expect, it } from 'vitest';
import { logEvents } from '../../../src/node/status/logging.ts';
import { nodeClock } from '../../../src/platform/system/node-clock.ts';
import type { TransportEvent } from '../../../src/transport/contract.ts';
import { issue } from '../pki.ts';
import { newWorld, serveEcho, TestChannel } from './client-world.ts';
import { until } from './world.ts';

/** Returns the level at which each refusal is logged. */
function levelsOf(events: readonly TransportEvent[]): string[] {
  const [node, levels] = [new EventEmitter(), [] as string[]];
  logEvents(node as never, { info: () => levels.push('info'), warn: () => levels.push('warn') } as never);
  for (const event of events) if (event.kind === 'refused') node.emit('transport', event);
  return levels;
}

/** Connects a client of a group that is not open, once after each pause. */
async function refuseAfter(pausesMs: readonly number[]): Promise<string[]> {
  const real = nodeClock();
  let skippedMs = 0;
  const clock = new Proxy(real, {
    get: (_, name) => (name === 'now' ? () => real.now() + skippedMs : Reflect.get(real, name).bind(real)),
  });
  const replica = await newWorld().open('a', { platform: { clock } });
  for (const pauseMs of pausesMs) {
    skippedMs += pauseMs;
    await new TestChannel(replica).settled;
  }
  expect(replica.transport.stats().refusedHandshakes).toBe(pausesMs.length);
  return levelsOf(replica.events);
}

it('a group that is not open yet warns only after it has refused clients for 30 seconds', async () => {
  expect(await refuseAfter([0, 10_000, 10_000])).toEqual(['info']);
  expect(await refuseAfter([0, 10_000, 10_000, 10_000, 10_000])).toEqual(['info', 'warn']);
});

it('refusals with long pauses between them do not add up', async () => {
  expect(await refuseAfter([0, 20_000, 20_000, 20_000, 20_000])).toEqual(['info']);
});

it('one handshake that times out does not warn, but bytes of another protocol do at once', async () => {
  const world = newWorld();
  const replica = await world.open('a', { handshakeTimeoutMs: 20 });
  await world.dial(replica);
  await replica.waitForEvent('refused');
  expect(levelsOf(replica.events)).toEqual(['info']);
  const other = await world.open('b');
  (await world.dial(other)).socket.write('GET / HTTP/1.1\r\n\r\n');
  await other.waitForEvent('refused');
  expect(levelsOf(other.events)).toEqual(['warn']);
});

it('one client beyond the limit of connections does not warn', async () => {
  const replica = await newWorld().open('a', { clientConnectionsMax: 1 });
  serveEcho(replica.transport);
  await new TestChannel(replica).settled;
  await new TestChannel({ id: 'a', address: replica.address.replace('127.0.0.1', 'localhost') }).settled;
  expect(replica.events).toMatchObject([{ reason: 'overloaded' }]);
  expect(levelsOf(replica.events)).toEqual(['info']);
});

it('a dialler that hangs up during the TLS handshake does not warn at once', async () => {
  const world = newWorld();
  const root = issue('root', { isAuthority: true });
  const { cert, key } = issue('a', { by: root, dnsNames: ['a'] });
  const tls = { ca: root.cert, cert, key };
  const replica = await world.open('a', { tls });
  const raw = await world.dial(replica);
  const { socket } = raw;
  // The relay passes on the dialler's first record, and hangs up at the answer.
  socket.removeAllListeners('data').once('data', () => socket.destroy());
  const relay = await world.serve('a', (from) => {
    from.socket.removeAllListeners('data').once('data', (hello) => socket.write(hello));
  });
  (await world.open('b', { tls })).setPeers(relay);
  await until(() => levelsOf(replica.events).length > 0, 'the refusal');
  expect(replica.events).toMatchObject([{ reason: 'not-trusted' }]);
  expect(levelsOf(replica.events)).toEqual(['info']);
});
