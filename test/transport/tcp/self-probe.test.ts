import { afterEach, expect, it } from 'vitest';
import { freePorts } from '../../../lab/worlds/world/processes/free-ports.ts';
import { type TcpTransport, tcpTransport } from '../../../src/transport/index.ts';

const open: TcpTransport[] = [];
afterEach(() => Promise.all(open.splice(0).map((one) => one.close())));

async function endpoint(id: string): Promise<TcpTransport> {
  const transport = tcpTransport({ listen: '127.0.0.1:0' });
  open.push(transport);
  const identity = { id, incarnation: 'aaaaaaaaaaaaaaaa', boot: 1, clusterId: 'cccccccccccccccc' };
  await transport.open({ identity, receive: () => {}, observe: () => {} });
  return transport;
}

const portOf = ({ address }: TcpTransport): string => address.split(':')[1] ?? '';

it('an endpoint that probes an address with foundBy() recognizes itself by both its IP address and its host name', async () => {
  const one = await endpoint('one');
  expect(await one.foundBy?.(one.address)).toBe('this-machine');
  expect(await one.foundBy?.(`localhost:${portOf(one)}`)).toBe('this-machine');
});

it('an endpoint that probes an address with foundBy() gets "nobody" for an unused port, another replica, a copy of itself, a wildcard or an invalid address', async () => {
  const [one, other, copy] = [
    await endpoint('one'),
    await endpoint('two'),
    tcpTransport({ listen: '127.0.0.1:0' }),
  ];
  open.push(copy);
  const identity = { id: 'one', incarnation: 'aaaaaaaaaaaaaaaa', boot: 2, clusterId: 'cccccccccccccccc' };
  await copy.open({ identity, receive: () => {}, observe: () => {} });
  const [free] = await freePorts(1);
  for (const address of [
    `127.0.0.1:${free}`,
    other.address,
    copy.address,
    `0.0.0.0:${portOf(one)}`,
    'nowhere',
  ]) {
    expect([address, await one.foundBy?.(address)]).toEqual([address, 'nobody']);
  }
});

it('a closed endpoint that probes an address with foundBy() gets "nobody"', async () => {
  const one = await endpoint('one');
  const pendingProbe = one.foundBy?.(one.address);
  await one.close();
  expect(await pendingProbe).toBe('nobody');
  expect(await one.foundBy?.(one.address)).toBe('nobody');
});
