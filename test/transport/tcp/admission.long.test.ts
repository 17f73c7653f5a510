import { once } from 'node:events';
import { connect as connectEncrypted } from 'node:tls';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { nodeClock } from '../../../src/platform/system/node-clock.ts';
import { encodeFrame } from '../../../src/transport/frame.ts';
import { encodeHello } from '../../../src/transport/handshake.ts';
import { PENDING_HANDSHAKES_MAX } from '../../../src/transport/tcp/admission.ts';
import { tcpDial } from '../../../src/transport/tcp/dial.ts';
import { TlsLinks } from '../../../src/transport/tcp/tls/tls.ts';
import { Certificates } from '../../../src/transport/tcp/tls/tls-options.ts';
import { certificateOf } from '../certificates.ts';
import { identityOf, type RawPeer, TcpWorld, until } from './world.ts';

const world = TcpWorld.perTest();

const handshakeTimeoutMs = 600_000;
const hello = encodeFrame(encodeHello({ sender: identityOf('slow'), receiver: 'n1', lane: 'data' }));

describe('connections with unfinished handshakes', () => {
  it.each([
    ['without TLS', false, hello.subarray(0, 5)],
    ['with TLS', true, Uint8Array.of(0x16)],
  ])('are limited in number, and do not keep a member from connecting, %s', async (_, isEncrypted, start) => {
    const optionsOf = (id: 'n1' | 'n2') => ({
      handshakeTimeoutMs,
      tls: isEncrypted ? certificateOf(id) : undefined,
    });
    const n1 = await world.open('n1', optionsOf('n1'));
    const slow: RawPeer[] = [];
    for (let count = 0; count < PENDING_HANDSHAKES_MAX + 10; count += 1) {
      slow.push(await world.dial(n1));
      if (count % 2 === 0) slow.at(-1)?.write(start);
    }
    await until(() => slow.filter(({ closed }) => closed).length >= 10, 'ten to be evicted');
    expect(n1.transport.stats().refusals).toEqual({ overloaded: 10 });
    expect((await n1.waitForEvent('refused')).message).toBe('1024 handshakes are already in progress');
    const n2 = await world.open('n2', optionsOf('n2'));
    n2.setPeers(n1);
    await n2.reach(n1);
    expect(slow.findIndex(({ closed }) => closed)).toBe(PENDING_HANDSHAKES_MAX / 2);
  });

  it('give up their slots when they finish', async () => {
    const n1 = await world.open('n1', { handshakeTimeoutMs });
    for (let boot = 1; boot <= 10; boot += 1) await world.dialAs('n2', n1, { boot });
    for (let count = 1; count < PENDING_HANDSHAKES_MAX; count += 1) await world.dial(n1);
    await world.dialAs('n3', n1);
    expect(n1.transport.stats().refusals).toEqual({});
  });
});

describe('a storm of TLS connections', () => {
  it('is served without evicting any, in the TLS handshake or in the one that follows', async () => {
    const n1 = await world.open('n1', { tls: certificateOf('n1'), handshakeTimeoutMs });
    const target = { host: '127.0.0.1', port: Number(n1.address.split(':')[1]), ...certificateOf('n2') };
    const sockets = Array.from({ length: 100 }, () =>
      connectEncrypted({ ...target, rejectUnauthorized: false }),
    );
    onTestFinished(() => {
      for (const socket of sockets) socket.destroy();
    });
    await Promise.all(sockets.map((socket) => once(socket, 'secureConnect')));
    for (const [at, socket] of sockets.entries()) {
      const sender = { ...identityOf('n2'), boot: at + 1 };
      socket.on('error', () => {}).write(encodeFrame(encodeHello({ sender, receiver: 'n1', lane: 'data' })));
    }
    await until(() => n1.transport.callers?.().length === 100, 'all to be welcomed');
    expect(n1.transport.stats().refusals).toEqual({});
  });

  it('is paced by the process that dials, which can close a channel that still waits', async () => {
    const n1 = await world.open('n1', { tls: certificateOf('n1'), handshakeTimeoutMs });
    n1.transport.serveClients?.('default', () => ({ receive: () => {}, closed: () => {} }));
    const clock = nodeClock();
    const dialled = vi.spyOn(TlsLinks.prototype, 'dial');
    onTestFinished(() => dialled.mockRestore());
    const [opened, closed] = [vi.fn(), vi.fn()];
    const channels = Array.from({ length: 20 }, () => {
      // Clients with different callbacks do not share a connection.
      const options = { ...certificateOf('client'), isClient: () => false };
      const tls = new TlsLinks(new Certificates(() => options), { clock });
      const dial = tcpDial({ clock, tls, handshakeTimeoutMs, keepAliveMs: 60_000 });
      return dial(n1, { group: 'default' }, { opened, closed, receive: () => {} });
    });
    expect(dialled).toHaveBeenCalledTimes(8);
    channels[19]?.close('not needed');
    expect(closed.mock.calls).toEqual([['not needed']]);
    await until(() => opened.mock.calls.length === 19, 'the others to open');
    expect(dialled).toHaveBeenCalledTimes(19);
    for (const channel of channels) channel.close('done');
    expect(closed).toHaveBeenCalledTimes(20);
  });
});
