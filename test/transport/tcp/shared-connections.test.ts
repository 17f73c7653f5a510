import { describe, expect, it, onTestFinished } from 'vitest';
import { connectPair } from '../../../src/transport/channels/channel-pair.ts';
import { channelsMax } from '../../../src/transport/channels/client-multiplexer.ts';
import { encodeRecords, recordKinds } from '../../../src/transport/channels/client-records.ts';
import {
  decodeClientAnswer,
  encodeChannelHello,
  encodeClientHello,
} from '../../../src/transport/client-handshake.ts';
import { writePreamble } from '../../../src/transport/handshake.ts';
import { memoryNetwork } from '../../../src/transport/index.ts';
import { credentialsKey } from '../../../src/transport/tcp/tls/credentials-key.ts';
import { Certificates, type TlsOptions } from '../../../src/transport/tcp/tls/tls-options.ts';
import { ManualClock } from '../../node/manual-clock.ts';
import { certificateOf } from '../certificates.ts';
import { dialOf, newWorld, serveEcho, TestChannel } from './client-world.ts';
import { identityOf, type RawPeer, type TcpReplica, until } from './world.ts';

const open = (...args: ConstructorParameters<typeof TestChannel>): Promise<TestChannel> =>
  new TestChannel(...args).settled;

function counts({ transport }: TcpReplica): string {
  const { clients, clientConnections } = transport.stats();
  return `${clients} on ${clientConnections}`;
}

const untilCounts = (replica: TcpReplica, expected: string): Promise<void> =>
  until(() => counts(replica) === expected, `clients and connections to be ${expected}`);

async function expectEcho({ channel, received }: TestChannel): Promise<void> {
  const before = received.length;
  channel.send(Uint8Array.of(1));
  await until(() => received.length > before, 'the echo');
}

describe('the clients of one process', () => {
  it('share a connection, on which channels are refused and closed independently', async () => {
    const a = await newWorld().open('a', { clientConnectionsMax: 1 });
    serveEcho(a.transport);
    const served = serveEcho(a.transport, 'h');
    const [g, h, unknown] = await Promise.all([open(a), open(a, 'h'), open(a, 'unknown')]);
    expect(counts(a)).toBe('2 on 1');
    expect(unknown.closeReasons).toEqual([expect.stringContaining('group unknown')]);
    for (const channel of served) channel.close('the group is closed');
    await until(() => h.closeReasons.length > 0, 'the channel to close');
    await expectEcho(g);
    expect(counts(a)).toBe('1 on 1');
    g.channel.close('done');
    await untilCounts(a, '0 on 0');
  });

  it('are refused beyond clientConnectionsMax, and are accepted once a connection has closed', async () => {
    const a = await newWorld().open('a', { clientConnectionsMax: 1 });
    serveEcho(a.transport);
    const first = await open(a);
    const ownClock = dialOf({ platform: { clock: new ManualClock() } });
    expect((await open(a, 'g', ownClock)).closeReasons).toEqual([
      expect.stringContaining('clientConnectionsMax'),
    ]);
    first.channel.close('done');
    await untilCounts(a, '0 on 0');
    await expectEcho(await open(a, 'g', ownClock));
  });

  it('open a second connection when the first has no room for another channel', async () => {
    const a = await newWorld().open('a');
    serveEcho(a.transport);
    const dial = dialOf();
    await Promise.all(Array.from({ length: channelsMax }, () => open(a, 'g', dial)));
    expect(counts(a)).toBe(`${channelsMax} on 1`);
    await open(a);
    expect(counts(a)).toBe(`${channelsMax + 1} on 2`);
  });

  it('share a TLS connection only if their credentials are equal', async () => {
    const n1 = await newWorld().open('n1', { tls: certificateOf('n1') });
    serveEcho(n1.transport);
    const withTls = (tls: Parameters<typeof dialOf>[0]) => open(n1, 'g', dialOf(tls));
    await withTls({ tls: certificateOf('client') });
    await withTls({ tls: certificateOf('client') });
    await withTls({ tls: () => certificateOf('client') });
    expect(counts(n1)).toBe('3 on 1');
    for (const tls of [undefined, certificateOf('n2'), { ...certificateOf('client'), isOf: () => false }])
      expect((await withTls({ tls })).welcome).toBeNull();
    await withTls({ tls: certificateOf('client-renewed') });
    expect(counts(n1)).toBe('4 on 2');
  });

  it('differ in their credentials after a change in place, or in an inherited option', () => {
    const options = certificateOf('client');
    const keyOf = (given: TlsOptions): string => credentialsKey(new Certificates(() => given).reload());
    const key = keyOf(options);
    expect(keyOf(Object.create(options))).toBe(key);
    expect(keyOf(Object.create({ ...options, plain: 'dialled' }))).not.toBe(key);
    Object.assign(options, certificateOf('client-renewed'));
    expect(keyOf(options)).not.toBe(key);
  });
});

describe('a client slot', () => {
  it('is released if the group closes the channel while it accepts it', async () => {
    const world = newWorld();
    const a = await world.open('a');
    const served = serveEcho(a.transport, 'g', (channel) => channel.close('the group is closed'));
    const current = await open(a);
    await untilCounts(a, '0 on 0');
    expect(current.closeReasons).toEqual(['closed by the other side: the group is closed']);
    expect(served.size).toBe(0);
  });

  it('is released in memory if the group closes the channel while it accepts it', async () => {
    const network = memoryNetwork();
    const transport = network.transport('a');
    await transport.open({ identity: identityOf('a'), receive: () => {}, observe: () => {} });
    onTestFinished(() => transport.close());
    const served = serveEcho(transport, 'g', (channel) => channel.close('the group is closed'));
    await open({ id: 'a', address: 'a' }, 'g', network.dial);
    expect(served.size).toBe(0);
  });

  it('is released if the callback that accepts the client throws', () => {
    const deliveries: (() => void)[] = [];
    const later = (deliver: () => void): void => void deliveries.push(deliver);
    const { closeReasons } = new TestChannel({ id: 'a', address: 'a' }, 'g', (_to, _hello, owner) =>
      connectPair(owner, { toReplica: later, toClient: later }, () => ({
        welcome: { id: 'a', clusterId: null, messageBytesMax: 1 },
        accept: () => {
          throw new Error('a bug');
        },
      })),
    );
    expect(deliveries.shift()).toThrow('a bug');
    for (const deliver of deliveries) deliver();
    expect(closeReasons).toHaveLength(1);
  });

  it('is released, with its timers, if the client closes during the handshake', async () => {
    let accepted: RawPeer | undefined;
    const silent = await newWorld().serve('a', (raw) => {
      accepted = raw;
    });
    const clock = new ManualClock();
    const { channel, closeReasons } = new TestChannel(silent, 'g', dialOf({ platform: { clock } }));
    await until(() => accepted?.bodies.length === 1, 'the hello');
    channel.close('done');
    expect([closeReasons, clock.timersSet]).toEqual([['done'], 0]);
    await accepted?.waitForClose();
  });

  it('is released if the client opens more channels than a connection may have', async () => {
    const world = newWorld();
    const a = await world.open('a');
    const served = serveEcho(a.transport);
    const raw = await world.dial(a);
    raw.frame(encodeClientHello());
    const payload = encodeChannelHello({ group: 'g' });
    raw.write(
      encodeRecords(
        Array.from({ length: channelsMax + 1 }, (_, channel) => ({
          kind: recordKinds.open,
          channel,
          payload,
        })),
      ),
    );
    expect((await a.waitForEvent('bad-frame')).reason).toContain('at most 1024 channels');
    expect([counts(a), served.size]).toEqual(['0 on 0', 0]);
  });
});

it.each([
  [1001, 'upgrade the client'],
  [1003, 'upgrade the replica'],
])('a client of protocol version %i is refused with the advice to %s', async (version, advice) => {
  const world = newWorld();
  const raw = await world.dial(await world.open('a'));
  raw.frame(writePreamble(version).name('group', 'g').pack());
  await until(() => raw.bodies.length > 0, 'the refusal');
  expect(decodeClientAnswer(raw.bodies[0])).toEqual({
    refusal: 'other-version',
    refused: expect.stringContaining(advice),
  });
});
