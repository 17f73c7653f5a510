import { describe, expect, it } from 'vitest';
import type { Clock } from '../../../src/platform/clock.ts';
import { nodeClock } from '../../../src/platform/system/node-clock.ts';
import { encodeFrame } from '../../../src/transport/frame.ts';
import { tcpTransport } from '../../../src/transport/tcp/transport.ts';
import { encodeEnvelope } from '../../../src/transport/wire.ts';
import {
  append,
  envelope,
  identityOf,
  OTHER_INCARNATION,
  type RawPeer,
  TcpWorld,
  until,
  wait,
} from './world.ts';

const world = TcpWorld.perTest();

const keepAliveFrame = encodeFrame(new Uint8Array(0));

describe('a lost TCP connection to a peer', () => {
  it('emits `disconnected`, is redialled when the peer restarts, and emits `connected` again', async () => {
    const [a, b] = await world.pair();
    await a.reach(b);
    await b.transport.close();
    expect(await a.waitForEvent('disconnected')).toMatchObject({ peer: 'b' });
    const again = await world.open('b', { listen: b.address });
    await a.reach(again);
    expect(a.events[0]).toEqual({ kind: 'connected', peer: 'b' });
    expect(a.events.at(-1)).toEqual({ kind: 'connected', peer: 'b' });
    expect(a.events.filter(({ kind }) => kind === 'connected').length).toBe(2);
  });

  it('that stays down is reported once per reason, not on every attempt', async () => {
    const a = await world.open('a', { reconnect: { fromMs: 1, toMs: 2 } });
    const b = await world.open('b');
    await b.transport.close();
    a.setPeers(b);
    const first = await a.waitForEvent('disconnected');
    expect(first.reason).toMatch(/^cannot connect to 127\.0\.0\.1:[0-9]+: .*ECONNREFUSED/);
    await wait(50);
    expect(a.events).toEqual([first]);
  });

  it('is redialled with exponential backoff, jittered within the upper half of each delay', async () => {
    const waits: number[] = [];
    const real = nodeClock();
    const clock: Clock = {
      ...real,
      setTimer(delayMs, callback) {
        if (delayMs <= 64) waits.push(delayMs);
        return real.setTimer(delayMs, callback);
      },
    };
    const a = await world.open('a', { platform: { clock }, reconnect: { fromMs: 4, toMs: 64 } });
    const b = await world.open('b');
    await b.transport.close();
    a.setPeers(b);
    await until(() => waits.length >= 7, 'seven attempts');
    for (const [i, max] of [4, 8, 16, 32, 64, 64, 64].entries()) {
      expect(waits[i], `wait ${i}`).toBeGreaterThanOrEqual(max / 2);
      expect(waits[i], `wait ${i}`).toBeLessThanOrEqual(max);
    }
  });

  it('is redialled immediately when the peer connects to this side, however long the backoff', async () => {
    const a = await world.open('a', { reconnect: { fromMs: 60_000, toMs: 60_000 } });
    const b = await world.open('b');
    await b.transport.close();
    a.setPeers(b);
    await a.waitForEvent('disconnected');
    const again = await world.open('b', { listen: b.address });
    again.setPeers(a);
    await a.reach(again);
  });

  it('drops its queued messages', async () => {
    const a = await world.open('a');
    const mute = await world.welcome('mute', (raw) => raw.socket.pause());
    a.setPeers(mute);
    await a.waitForEvent('connected');
    for (let i = 0; i < 200; i += 1) a.transport.send(envelope('a', 'mute', append(64 * 1024)));
    await wait(20);
    expect(a.transport.stats().queuedBytes).toBeGreaterThan(0);
    a.setPeers();
    expect(a.transport.stats().queuedBytes).toBe(0);
  });
});

describe('the `observe` callback that receives transport events', () => {
  it('can remove the peer that an event is about, which is then no longer dialled', async () => {
    let dialled = 0;
    const rude = await world.serve('rude', (raw) => {
      dialled += 1;
      raw.socket.destroy();
    });
    const transport = tcpTransport({ listen: '127.0.0.1:0', reconnect: { fromMs: 1, toMs: 1 } });
    let eventCount = 0;
    await transport.open({
      identity: identityOf('a'),
      receive: () => {},
      observe: () => {
        eventCount += 1;
        transport.setPeers([]);
      },
    });
    transport.setPeers([rude]);
    await until(() => eventCount > 0, 'the failure to be reported');
    await wait(30);
    expect({ eventCount, dialled }).toEqual({ eventCount: 1, dialled: 1 });
    await transport.close();
  });
});

describe('a peer with an invalid address', () => {
  it('is reported in a `disconnected` event, and does not affect other peers', async () => {
    const a = await world.open('a');
    const b = await world.open('b');
    a.setPeers({ id: 'lost', incarnation: null, address: 'somewhere' }, b);
    expect(await a.waitForEvent('disconnected')).toMatchObject({
      peer: 'lost',
      reason: expect.stringContaining('"somewhere" is not an address: expected host:port'),
    });
    await a.reach(b);
  });
});

describe('a peer that never reads', () => {
  it('fills only the send queue for that peer, after which the newest messages to it are dropped and counted', async () => {
    const queueBytesMax = 1 << 20;
    const a = await world.open('a', { queueBytesMax, keepAliveMs: 60_000 });
    const b = await world.open('b');
    const mute = await world.welcome('mute', (raw) => raw.socket.pause());
    a.setPeers(mute, b);
    await a.waitForEvent('connected');
    const bytes = 60_000;
    let max = 0;
    await until(() => {
      for (let i = 0; i < 20; i += 1) a.transport.send(envelope('a', 'mute', append(bytes)));
      max = Math.max(max, a.transport.stats().queuedBytes);
      return a.transport.stats().droppedQueueFull > 1000;
    }, 'the queue to fill');
    expect(max).toBeLessThanOrEqual(queueBytesMax);
    expect(max).toBeGreaterThan(queueBytesMax - 2 * bytes);
    await a.reach(b);
  });

  it('is disconnected after three unanswered keep-alive pings', async () => {
    const a = await world.open('a', { keepAliveMs: 20 });
    const mute = await world.welcome('mute', (raw) => raw.socket.pause());
    a.setPeers(mute);
    await a.waitForEvent('connected');
    a.transport.send(envelope('a', 'mute'));
    expect(await a.waitForEvent('disconnected')).toEqual({
      kind: 'disconnected',
      peer: 'mute',
      reason: 'no keep-alive reply for 60 ms',
    });
  });

  it('is disconnected if it keeps sending keep-alive pings, so that the unread replies do not pile up', async () => {
    const a = await world.open('a');
    const b = await world.open('b');
    b.setPeers(a);
    const deaf = await world.dialAs('deaf', a);
    deaf.socket.pause();
    const many = Buffer.concat(Array.from({ length: 50_000 }, () => keepAliveFrame));
    // A paused socket does not see the close, so detect it by a failing write.
    let broken = false;
    deaf.socket.on('error', () => {
      broken = true;
    });
    for (let i = 0; i < 60 && !broken; i += 1) {
      await new Promise<void>((resolve) => deaf.socket.write(many, () => resolve()));
    }
    expect(broken).toBe(true);
    await b.reach(a);
  });
});

describe('detection of half-open connections: a peer', () => {
  it('that accepts data but never replies is disconnected and redialled', async () => {
    let connections = 0;
    const a = await world.open('a', { keepAliveMs: 20 });
    const gone = await world.welcome('gone', () => {
      connections += 1;
    });
    a.setPeers(gone);
    await until(() => {
      a.transport.send(envelope('a', 'gone'));
      return connections >= 2;
    }, 'a second connection');
    expect(await a.waitForEvent('disconnected')).toMatchObject({ reason: 'no keep-alive reply for 60 ms' });
  });

  it('is not pinged while nothing is sent to it', async () => {
    const a = await world.open('a', { keepAliveMs: 5 });
    let raw: RawPeer | undefined;
    const idle = await world.welcome('idle', (accepted) => {
      raw = accepted;
    });
    a.setPeers(idle);
    await a.waitForEvent('connected');
    await wait(60);
    expect(raw?.bodies.length).toBe(1);
    expect(a.events.map(({ kind }) => kind)).toEqual(['connected']);
  });

  it('stays connected as long as it replies to keep-alive pings', async () => {
    const [a, b] = await world.pair({ keepAliveMs: 10 });
    await a.reach(b);
    for (let i = 0; i < 30; i += 1) {
      a.transport.send(envelope('a', 'b'));
      await wait(5);
    }
    await a.reach(b);
    expect(a.events.map(({ kind }) => kind)).toEqual(['connected']);
  });

  it('that dials again replaces its older connection', async () => {
    const a = await world.open('a');
    const older = await world.dialAs('b', a);
    const newer = await world.dialAs('b', a);
    await older.waitForClose();
    newer.message(envelope('b', 'a'));
    await until(() => a.received.length === 1, 'a message on the newer connection');
    expect(newer.closed).toBe(false);
  });

  for (const [description, run] of [
    ['another incarnation', { incarnation: OTHER_INCARNATION }],
    ['a later boot number (a copy of the data directory)', { boot: 2 }],
  ] as const) {
    it(`with a member's id but ${description} does not displace the member's connection`, async () => {
      const a = await world.open('a');
      const member = await world.dialAs('b', a);
      const stray = await world.dialAs('b', a, run);
      const strayAgain = await world.dialAs('b', a, run);
      await stray.waitForClose();
      member.message(envelope('b', 'a'));
      await until(() => a.received.length === 1, 'a message from the member');
      strayAgain.message(envelope('b', 'a'));
      await until(() => a.received.length === 2, 'a message from the stray process');
      expect([member.closed, strayAgain.closed]).toEqual([false, false]);
    });
  }
});

describe('a slow peer', () => {
  it('stays connected while the send queue drains, even without keep-alive replies', async () => {
    const bytes = 32 << 20;
    const a = await world.open('a', { keepAliveMs: 100, queueBytesMax: 2 * bytes });
    let raw: RawPeer | undefined;
    // The peer never replies and reads about 16 MB/s, so the transfer takes far longer than the 300 ms
    // keep-alive timeout.
    const slow = await world.welcome('slow', (accepted) => {
      raw = accepted;
      accepted.socket.on('data', () => {
        accepted.socket.pause();
        void wait(3).then(() => accepted.socket.resume());
      });
    });
    a.setPeers(slow);
    await a.waitForEvent('connected');
    for (let sent = 0; sent < bytes; sent += 1 << 20)
      a.transport.send(envelope('a', 'slow', append(1 << 20)));
    await until(() => (raw?.bytes ?? 0) >= bytes, 'everything to be read');
    expect(a.transport.stats().droppedQueueFull).toBe(0);
  });
});

describe('an invalid frame after the handshake', () => {
  const frame = encodeFrame(encodeEnvelope(envelope('b', 'a')));
  const flipped = Uint8Array.from(frame, (byte, at) => (at === 20 ? byte ^ 1 : byte));
  const cases: readonly [string, Uint8Array, RegExp][] = [
    ['with a wrong checksum', flipped, /the checksum does not match/],
    ['with a body that is not an envelope', encodeFrame(Uint8Array.of(1, 2, 3)), /header: expected an array/],
    [
      'with an envelope from a different sender',
      encodeFrame(encodeEnvelope(envelope('c', 'a'))),
      /from c on the connection of b/,
    ],
    [
      'with an envelope for a different receiver',
      encodeFrame(encodeEnvelope(envelope('b', 'c'))),
      /for c on a connection to a/,
    ],
    [
      'with a length over the limit',
      encodeFrame(new Uint8Array(5001)),
      /frame of 5001 bytes exceeds the limit of 5000/,
    ],
  ];
  for (const [description, bytes, reason] of cases) {
    it(`${description} closes only that connection`, async () => {
      const a = await world.open('a', { frameBytesMax: 5000 });
      const bad = await world.dialAs('b', a);
      bad.message(envelope('b', 'a'));
      bad.write(bytes);
      bad.message(envelope('b', 'a'));
      await bad.waitForClose();
      expect(await a.waitForEvent('bad-frame')).toMatchObject({
        peer: 'b',
        reason: expect.stringMatching(reason),
      });
      expect(a.transport.stats().badFrames).toBe(1);
      // The message before the invalid frame was delivered, and the one after it was not.
      expect(a.received.length).toBe(1);
      const good = await world.dialAs('b', a);
      good.message(envelope('b', 'a'));
      await until(() => a.received.length === 2, 'a message on the next connection');
    });
  }

  it('closes the connection even if the accepting side sent it, and not the dialling side', async () => {
    const a = await world.open('a');
    const odd = await world.welcome('odd', (raw) => raw.frame(Uint8Array.of(1)));
    a.setPeers(odd);
    expect(await a.waitForEvent('bad-frame')).toMatchObject({
      peer: 'odd',
      reason: expect.stringContaining('expected a keep-alive frame'),
    });
  });
});

describe('an outgoing message of the TCP transport', () => {
  it('is dropped and reported if it exceeds frameBytesMax, and sent if it fits exactly', async () => {
    const [a, b] = await world.pair({ frameBytesMax: 5000 }, { frameBytesMax: 5000 });
    await a.reach(b);
    const overhead = encodeEnvelope(envelope('a', 'b', append(4000))).length - 4000;
    a.transport.send(envelope('a', 'b', append(5000 - overhead)));
    a.transport.send(envelope('a', 'b', append(5001 - overhead)));
    expect(await a.waitForEvent('bad-frame')).toMatchObject({
      peer: 'b',
      reason: 'not sent: malformed frame: message of 5001 bytes exceeds frameBytesMax (5000)'.replace(
        'malformed frame: ',
        '',
      ),
    });
    await until(
      () => b.received.some(({ message }) => message.kind === 'AppendEntries'),
      'the message that fits',
    );
    await a.reach(b);
    expect(b.received.filter(({ message }) => message.kind === 'AppendEntries').length).toBe(1);
    expect(b.events).toEqual([]);
  });

  it('larger than queueBytesMax is sent if the queue is empty', async () => {
    const [a, b] = await world.pair({ queueBytesMax: 1000 });
    await a.reach(b);
    await until(() => a.transport.stats().queuedBytes === 0, 'the queue to empty');
    a.transport.send(envelope('a', 'b', append(1 << 20)));
    a.transport.send(envelope('a', 'b', append(1 << 20)));
    expect(a.transport.stats().droppedQueueFull).toBe(1);
    await until(
      () => b.received.some(({ message }) => message.kind === 'AppendEntries'),
      'the large message',
    );
  });
});

describe('messages sent in one event-loop turn', () => {
  it('arrive in a single TCP chunk', async () => {
    const a = await world.open('a');
    let raw: RawPeer | undefined;
    const counting = await world.welcome('counting', (accepted) => {
      raw = accepted;
    });
    a.setPeers(counting);
    await a.waitForEvent('connected');
    const before = raw?.chunks ?? 0;
    for (let i = 0; i < 100; i += 1) a.transport.send(envelope('a', 'counting'));
    await until(() => (raw?.bodies.length ?? 0) > 100, '100 messages');
    expect((raw?.chunks ?? 0) - before).toBe(1);
  });
});
