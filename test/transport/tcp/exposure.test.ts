import { RaftHost, RaftNode } from 'kontiki';
import { memoryStorage } from 'kontiki/storage';
import { tcpTransport } from 'kontiki/transport';
import { describe, expect, it } from 'vitest';
import { freePorts } from '../../../lab/worlds/world/processes/free-ports.ts';
import { Total } from '../../node/nodes.ts';
import { started } from '../../service/support.ts';
import { certificateOf } from '../certificates.ts';
import { SECRET } from '../secrets.ts';
import { TcpWorld } from './world.ts';

const world = TcpWorld.perTest();
const REFUSAL = /without credentials.*kontiki secret.*KONTIKI_INSECURE/;

interface Options {
  readonly listen: string;
  readonly secret?: string;
  readonly insecure?: boolean;
}

const openers: Record<string, (options: Options) => Promise<{ close(): Promise<void> }>> = {
  node: (options) =>
    RaftNode.open({
      id: 'a',
      storage: memoryStorage(),
      transport: tcpTransport(options),
      stateMachine: new Total(),
      bootstrap: { members: [{ id: 'a', address: options.listen.replace('0.0.0.0', '127.0.0.1') }] },
    }),
  host: (options) =>
    RaftHost.open({
      id: 'a',
      storage: memoryStorage(),
      transport: tcpTransport(options),
      groups: () => null,
    }),
  service: (options) => started({ ...options, thread: 'main', waitUntilReady: false }),
};

describe.each(Object.entries(openers))('a %s', (kind, open) => {
  it('is refused beyond the loopback without credentials, and leaves its port free', async () => {
    const [port] = await freePorts(1);
    const listen = `0.0.0.0:${port}`;
    const place = kind === 'service' && { id: 'a', endpoints: `a=127.0.0.1:${port}` };
    await expect(open({ ...place, listen })).rejects.toThrow(REFUSAL);
    await (await open({ ...place, listen, secret: SECRET })).close();
  });

  it.each([
    ['0.0.0.0', { insecure: true }],
    ['127.0.0.1', {}],
    ['localhost', {}],
  ])('listens on %s with %j', async (host, options) => {
    await (await open({ listen: `${host}:${(await freePorts(1))[0]}`, ...options })).close();
  });
});

it('a service whose endpoint is beyond the loopback is refused, unless it listens on the loopback', async () => {
  const [port] = await freePorts(1);
  const options = {
    id: 'a',
    endpoints: `a=member.invalid:${port}`,
    thread: 'main',
    waitUntilReady: false,
  } as const;
  await expect(started(options)).rejects.toThrow(REFUSAL);
  await started({ ...options, listen: `127.0.0.1:${port}` });
});

it('the rule judges the listening address and not the advertised one, and certificates satisfy it', async () => {
  await expect(world.open('n1', { listen: '0.0.0.0:0', advertise: '127.0.0.1:0' })).rejects.toThrow(REFUSAL);
  await world.open('n1', { listen: '127.0.0.1:0', advertise: 'member.invalid:7001' });
  await world.open('n1', { listen: '0.0.0.0:0', tls: certificateOf('n1') });
});
