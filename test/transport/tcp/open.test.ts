import { Server } from 'node:net';
import { describe, expect, it, vi } from 'vitest';
import { TransportFailed } from '../../../src/transport/errors.ts';
import { tcpTransport } from '../../../src/transport/tcp/transport.ts';
import type { TcpTransportOptions } from '../../../src/transport/tcp-settings.ts';
import { thrownBy } from '../../support/failures.ts';
import { identityOf, TcpWorld } from './world.ts';

const world = TcpWorld.perTest();

async function failureOf(options: Partial<TcpTransportOptions>): Promise<TransportFailed> {
  try {
    await world.open('x', options);
  } catch (error) {
    if (error instanceof TransportFailed) return error;
    throw error;
  }
  throw new Error('expected open() to fail');
}

/** Opens an endpoint while `Server.listen` is mocked to fail with `code`, so nothing is resolved or bound. */
async function mockedFailureOf(listen: string, code: string): Promise<TransportFailed> {
  const mock = vi.spyOn(Server.prototype, 'listen').mockImplementation(function (this: Server) {
    process.nextTick(() => this.emit('error', Object.assign(new Error(`listen ${code}`), { code })));
    return this;
  });
  try {
    const failure = await failureOf({ listen });
    expect(mock).toHaveBeenCalledOnce();
    expect(failure.cause).toMatchObject({ code });
    return failure;
  } finally {
    mock.mockRestore();
  }
}

describe('opening a TCP transport fails with advice when', () => {
  it('the port is in use', async () => {
    const a = await world.open('a');
    const failure = await failureOf({ listen: a.address });
    expect(failure.code).toBe('KONTIKI_TRANSPORT_FAILED');
    expect(failure.message).toBe(
      `cannot listen on ${a.address}: port ${a.address.split(':')[1]} is in use: stop the process that listens on it, or choose another port`,
    );
    expect(failure.cause).toMatchObject({ code: 'EADDRINUSE' });
  });

  it('the host does not resolve', async () => {
    const failure = await mockedFailureOf('no-such-host.invalid:7001', 'ENOTFOUND');
    expect(failure.message).toMatch(
      /cannot listen on no-such-host.invalid:7001: the host name .* does not resolve/,
    );
  });

  it('the address does not belong to this machine', async () => {
    const failure = await mockedFailureOf('192.0.2.1:7001', 'EADDRNOTAVAIL');
    expect(failure.message).toMatch(/no network interface of this machine has the address 192.0.2.1/);
  });
});

describe('tcpTransport() options', () => {
  it('are refused with an error that lists every problem', () => {
    const options: TcpTransportOptions = {
      listen: '7001',
      advertise: 'here',
      queueBytesMax: 0,
      frameBytesMax: 2 ** 31,
      handshakeTimeoutMs: 1.5,
      keepAliveMs: Number.NaN,
      reconnect: { fromMs: 100, toMs: 10 },
    };
    expect(() => tcpTransport(options)).toThrow(TransportFailed);
    const lines = (thrownBy(() => tcpTransport(options)) as Error).message.split('\n');
    expect(lines.map((line) => line.trim().replace(/^- /, '').split(':')[0])).toEqual([
      'invalid options for tcpTransport',
      'listen',
      'advertise',
      'queueBytesMax',
      'frameBytesMax',
      'handshakeTimeoutMs',
      'keepAliveMs',
      'reconnect',
    ]);
  });

  it('are accepted at both ends of their ranges', () => {
    for (const value of [1, 2 ** 31 - 1]) {
      expect(() =>
        tcpTransport({ listen: '[::1]:0', frameBytesMax: value, queueBytesMax: value }),
      ).not.toThrow();
    }
  });
});

describe('the address of a TCP endpoint', () => {
  it('has the port that the operating system chose when listening on port 0', async () => {
    const a = await world.open('a');
    expect(a.address).toMatch(/^127\.0\.0\.1:[1-9][0-9]*$/);
  });

  it('is the value of the `advertise` option, with port 0 replaced by the port that it listens on', async () => {
    const a = await world.open('a', { advertise: 'node-a.example:0' });
    expect(a.address).toMatch(/^node-a\.example:[1-9][0-9]*$/);
    const b = await world.open('b', { advertise: 'node-b.example:443' });
    expect(b.address).toBe('node-b.example:443');
  });
});

describe('closing a TCP endpoint', () => {
  it('while it is opening rejects open() and frees the port', async () => {
    const first = await world.open('first');
    const { address } = first;
    await first.transport.close();
    const transport = tcpTransport({ listen: address });
    const opening = transport.open({ identity: identityOf('x'), receive: () => {}, observe: () => {} });
    await transport.close();
    await expect(opening).rejects.toThrow('this transport was closed while it was opening');
    const again = await world.open('again', { listen: address });
    expect(again.address).toBe(address);
  });

  it('while it is dialling stops all further connection attempts', async () => {
    const a = await world.open('a');
    const closedPeer = await world.open('closed');
    await closedPeer.transport.close();
    a.setPeers(closedPeer);
    await a.transport.close();
    const events = a.events.length;
    let dialled = 0;
    const late = await world.serve('late', () => {
      dialled += 1;
    });
    a.setPeers(late);
    const b = await world.open('b');
    const c = await world.open('c');
    b.setPeers(c);
    await b.reach(c);
    expect(dialled).toBe(0);
    expect(a.events.length).toBe(events);
  });
});
