import { describe, expect, it } from 'vitest';
import { clientTls } from '../../src/client/client-tls.ts';
import { nodeClock } from '../../src/platform/system/node-clock.ts';
import { Certificates, type TlsOptions } from '../../src/transport/tcp/tls/tls-options.ts';
import { certificateOf } from '../transport/certificates.ts';
import { TcpWorld } from '../transport/tcp/world.ts';
import { ServedCluster } from './served-cluster.ts';

const isOfClients: TlsOptions['isClient'] = ({ subject }) => subject.CN === 'n2';

const cluster = ServedCluster.perTest();
const world = TcpWorld.perTest();

describe('client authentication over TLS', () => {
  it('a client can propose and read with a certificate that is not issued for any replica id', async () => {
    await cluster.openAlone('n1', { tls: certificateOf('n1') });
    const client = cluster.connect({ tls: certificateOf('client') });
    expect(await client.propose(5)).toBe(5);
    expect(await client.read('total')).toBe(5);
  });

  it.each([
    [
      'without a certificate',
      undefined,
      /only TLS connections are accepted: give both sides the same secret, or certificates of one authority/,
    ],
    ['with a certificate from another authority', certificateOf('strange-client'), /n1 at/],
    ["with a member's certificate", certificateOf('n2'), /is not a client certificate: it has DNS:n2/],
  ])('refuses a client that connects %s, with an error that says why', async (_, tls, why) => {
    const { node } = await cluster.openAlone('n1', { tls: certificateOf('n1') });
    const client = cluster.connect({ tls });
    const refused = { reason: 'not-trusted', message: expect.stringMatching(why) };
    await Promise.all(
      [client.propose(5), client.read('total')].map((call) => expect(call).rejects.toMatchObject(refused)),
    );
    expect(node.status()).toMatchObject({ sessions: 0, newcomers: [] });
  });

  it('a client with a certificate fails early if the replica does not use TLS', async () => {
    await cluster.openAlone('n1');
    const client = cluster.connect({ tls: certificateOf('client'), requestTimeoutMs: 3000 });
    await expect(client.propose(5)).rejects.toMatchObject({
      reason: 'not-trusted',
      message: expect.stringContaining('give both sides the same secret, or certificates of one authority'),
    });
  });

  it("a client refuses a replica that presents another replica's certificate", async () => {
    await cluster.openAlone('n1', { tls: certificateOf('n2') });
    const client = cluster.connect({ tls: certificateOf('client'), reconnect: { fromMs: 1, toMs: 5 } });
    await expect(client.propose(5)).rejects.toMatchObject({
      reason: 'other-receiver',
      message: expect.stringContaining('the presented certificate does not belong to n1'),
    });
  });

  it('a client refuses a replica whose certificate is from another authority', async () => {
    await cluster.openAlone('n1', { tls: certificateOf('n1') });
    const client = cluster.connect({
      tls: { ...certificateOf('client'), ca: certificateOf('strange-client').ca },
    });
    await expect(client.read('total')).rejects.toMatchObject({ reason: 'not-trusted' });
  });

  it.each([
    [
      'when identified by its names',
      {},
      'client',
      'does not belong to client: it has no subject alternative name',
    ],
    ['when identified by isClient', { isClient: isOfClients }, 'n2', 'belongs to a client, not to n2'],
  ] as const)(
    'a client certificate cannot be used to connect as a replica, %s',
    async (_, rights, holder, why) => {
      const n1 = await world.open('n1', { tls: { ...certificateOf('n1'), ...rights } });
      const id = holder === 'client' ? 'client' : 'n2';
      const other = await world.open(id, { tls: certificateOf(holder) });
      other.setPeers(n1);
      expect(await n1.waitForEvent('refused')).toMatchObject({ peer: id, reason: 'not-trusted' });
      expect((await n1.waitForEvent('refused')).message).toContain(why);
      expect(n1.received).toEqual([]);
    },
  );
});

it("a client's check of server certificates knows all members, so it can tell ids apart that differ only in case", () => {
  const members = ['n1', 'N1'].map((id) => ({ id, address: id }));
  const tls = clientTls(new Certificates(() => certificateOf('client')), members, nodeClock());
  expect(tls.knownIds()).toEqual(['n1', 'N1']);
});
