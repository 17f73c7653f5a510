import { inspect } from 'node:util';
import { RaftHost } from 'kontiki';
import { Closed, connect, connectAdmin, connectRouter } from 'kontiki/client';
import { memoryStorage } from 'kontiki/storage';
import { tcpTransport } from 'kontiki/transport';
import { expect, it } from 'vitest';
import { certificatesFor, newSecret } from '../../src/transport/tcp/tls/secret.ts';
import { Total } from '../node/nodes.ts';
import { closedLater } from '../promises/libraries.ts';
import { rejectionOf } from '../support/failures.ts';
import { certificateOf } from '../transport/certificates.ts';
import { OTHER_SECRET, SECRET, strangers } from '../transport/secrets.ts';
import { ServedCluster } from './served-cluster.ts';

const cluster = ServedCluster.perTest();
const openNode = () => cluster.openAlone('n1', { secret: SECRET }, { serveAdmin: true });

it('a client and an operator with the secret need no member ids', async () => {
  await openNode();
  const options = { members: cluster.members.map(({ address }) => address), secret: [SECRET, OTHER_SECRET] };
  const [client, admin] = [cluster.connect(options), closedLater(connectAdmin(options))];
  expect([await client.propose(5), await client.read('total')]).toEqual([5, 5]);
  expect(await admin.snapshot({ member: 'n1' })).not.toBeNull();
  expect(inspect([client, admin, await admin.status()], { depth: null })).not.toContain(SECRET);
});

it('the groups of a router, and another client with the secret, share one connection to a host', async () => {
  const [groups, transport] = [
    ['one', 'two'],
    tcpTransport({ listen: '127.0.0.1:0', secret: SECRET, reconnect: { fromMs: 5, toMs: 20 } }),
  ];
  closedLater(
    await RaftHost.open({
      id: 'h',
      storage: memoryStorage(),
      transport,
      initialGroups: groups.map((name) => ({ name, members: [{ id: 'h', address: '127.0.0.1:0' }] })),
      groups: () => ({ stateMachine: new Total(), serveClients: true }),
    }),
  );
  const options = { members: [`h=${transport.address}`], secret: SECRET };
  const router = closedLater(connectRouter({ ...options, groups }));
  for (const group of groups) expect(await router.clientOfGroup(group).propose(2)).toBe(2);
  expect(await cluster.connect({ ...options, group: 'one' }).read('total')).toBe(2);
  expect(transport.stats().clientConnections).toBe(1);
});

it.each(strangers)(
  'a client $who is refused, also beside a trusted client of its process',
  async ({ secret }) => {
    const { node } = await openNode();
    const trusted = cluster.connect({ secret: SECRET });
    await trusted.propose(1);
    const options = { members: cluster.members, secret, reconnect: { fromMs: 1, toMs: 5 } };
    const [client, admin] = [cluster.connect(options), closedLater(connectAdmin(options))];
    const router = closedLater(connectRouter({ ...options, groups: ['default'] }));
    const calls = [
      client.propose(5),
      client.read('total'),
      router.clientFor('key').propose(5),
      admin.snapshot({ member: 'n1' }),
    ];
    for (const error of await Promise.all(calls.map(rejectionOf))) {
      expect(error).toMatchObject({
        reason: 'not-trusted',
        message: expect.stringContaining('the same secret'),
      });
      for (const one of secret ?? []) expect(inspect(error, { depth: null })).not.toContain(one);
    }
    expect(await trusted.read('total')).toBe(1);
    expect(node.status().sessions).toBe(1);
  },
);

it('a client with a secret refuses a member without one', async () => {
  await cluster.openAlone('n1');
  await expect(
    cluster.connect({ secret: SECRET, reconnect: { fromMs: 1, toMs: 5 } }).propose(1),
  ).rejects.toMatchObject({
    reason: 'not-trusted',
    message: expect.stringContaining('the same secret'),
  });
});

it('every kind of client validates its secret', () => {
  const members = ['n1=127.0.0.1:1'];
  for (const create of [connect, connectAdmin, (options) => connectRouter({ ...options, groups: ['one'] })]) {
    expect(() => create({ members, secret: 'short' })).toThrow('under 32 characters');
    expect(() => create({ members, secret: SECRET, tls: certificateOf('client') })).toThrow(
      'use one of them',
    );
  }
});

it('a client that is closed while it derives its certificates fails its calls, and never connects', async () => {
  const secret = newSecret();
  const transport = tcpTransport({
    listen: '127.0.0.1:0',
    secret: SECRET,
    reconnect: { fromMs: 5, toMs: 20 },
  });
  await cluster.openAlone('n1', {}, { transport });
  const members = [`n1=${transport.address}`];
  const client = cluster.connect({ members, secret });
  const read = rejectionOf(client.read('total'));
  await client.close();
  expect(await read).toBeInstanceOf(Closed);
  await certificatesFor(secret);
  // A connection of the closed client would precede this one, and be refused.
  await cluster.connect({ members, secret: SECRET }).propose(1);
  expect(transport.stats().refusals).toEqual({});
});
