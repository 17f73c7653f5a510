import { once } from 'node:events';
import { connect, createServer, Server } from 'node:net';
import { expect, it, onTestFinished, vi } from 'vitest';
import { freePorts } from '../../lab/worlds/world/processes/free-ports.ts';
import { until } from '../support/waiting.ts';
import { started } from './support.ts';

const probe = createServer().listen(0, '::1');
const hasIpv6 = await once(probe, 'listening').then(
  () => true,
  () => false,
);
probe.close();

/** Starts a member with a host name. It is the only member, so nothing resolves the name. */
async function member(port: number) {
  const addresses: string[] = [];
  const note = ({ kind, address }: { kind?: string; address: string }) =>
    kind === 'refused' && addresses.push(address);
  const logger = { info: note, warn: note, error: note } as never;
  await started({ id: 'a', endpoints: `a=member.invalid:${port}`, thread: 'main', insecure: true, logger });
  /** Returns the address under which the member reports a connection from `host`. */
  return async (host: string) => {
    const socket = connect(port, host).resume();
    await once(socket.end('not a handshake of Kontiki'), 'close');
    await until(() => addresses.length > 0);
    return addresses.pop()?.replace(/:\d+$/, '');
  };
}

it.skipIf(!hasIpv6)(
  'a member with a host name accepts both families, and reports IPv4 addresses plainly',
  async () => {
    const [port = 0] = await freePorts(1);
    const seenAs = await member(port);
    expect([await seenAs('::1'), await seenAs('127.0.0.1')]).toEqual(['[::1]', '127.0.0.1']);
  },
);

it('a member with a host name listens on IPv4 where the machine has no IPv6', async () => {
  const [port = 0] = await freePorts(1);
  const { listen } = Server.prototype;
  const spy = vi.spyOn(Server.prototype, 'listen').mockImplementation(function (
    this: Server,
    ...args: never[]
  ) {
    if (Object(args[0]).host !== '::') return Reflect.apply(listen, this, args);
    process.nextTick(() => this.emit('error', Object.assign(new Error('no IPv6'), { code: 'EAFNOSUPPORT' })));
    return this;
  });
  onTestFinished(() => spy.mockRestore());
  expect(await (await member(port))('127.0.0.1')).toBe('127.0.0.1');
});
