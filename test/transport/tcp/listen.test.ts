import { EventEmitter } from 'node:events';
import { expect, it } from 'vitest';
import { listen, remoteAddressOf } from '../../../src/transport/tcp/listen.ts';

/** Records the hosts that it is asked to listen on, and fails for those that have an error code. */
class FakeServer extends EventEmitter {
  readonly hosts: string[] = [];
  codes: Record<string, string> = {};

  listen({ host }, onListening: () => void): void {
    this.hosts.push(host);
    if (host in this.codes) this.emit('error', Object.assign(new Error(), { code: this.codes[host] }));
    else onListening();
  }
}

const address = { host: '0.0.0.0', port: 7001 };

it.each([
  [false, {}, ['0.0.0.0']],
  [true, {}, ['::']],
  [true, { '::': 'EAFNOSUPPORT' }, ['::', '0.0.0.0']],
])(
  'with IPv6 %s and the errors %j, a server tries %j and keeps no listener',
  async (alsoIpv6, codes, hosts) => {
    const server = Object.assign(new FakeServer(), { codes });
    await listen(server, { listen: address, alsoIpv6 });
    expect([server.hosts, server.listenerCount('error')]).toEqual([hosts, 0]);
  },
);

it('if both families fail, the error is that of the configured address', async () => {
  const server = Object.assign(new FakeServer(), { codes: { '::': 'EACCES', '0.0.0.0': 'EADDRINUSE' } });
  await expect(listen(server, { listen: address, alsoIpv6: true })).rejects.toThrow('port 7001 is in use');
});

it('an IPv4 peer keeps its address when IPv6 is accepted too', () => {
  const socket = { remoteAddress: '::ffff:192.0.2.1', remotePort: 5 };
  expect(remoteAddressOf(socket, { alsoIpv6: true })).toEqual({ host: '192.0.2.1', port: 5 });
});
