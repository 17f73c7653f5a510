import { beforeEach, describe, expect, it } from 'vitest';
import { connect } from '../../../src/client/index.ts';
import { FakeDns } from '../../platform/fake-dns.ts';
import { certificateOf } from '../certificates.ts';
import { TcpWorld, until } from './world.ts';

const world = TcpWorld.perTest();
let dns: FakeDns;
beforeEach(() => {
  dns = new FakeDns();
});

describe.each(['plain', 'tls'])('%s connections', (kind) => {
  const tlsOf = (holder: 'n1' | 'n2' | 'client') => (kind === 'tls' ? certificateOf(holder) : undefined);

  it('of peers, self-probes and clients share one lookup of a name, and report that it hangs', async () => {
    const host = `shared-${kind}.test`;
    const address = `${host}:7001`;
    dns.records.set(host, 'hang');
    const n1 = await world.open('n1', { tls: tlsOf('n1'), handshakeTimeoutMs: 20 });
    n1.setPeers({ id: 'n2', incarnation: null, address });
    expect((await n1.waitForEvent('disconnected')).reason).toBe(
      `cannot connect to ${address}: no connection within 20 ms: the DNS lookup of ${host} has not finished`,
    );
    expect(await n1.transport.foundBy?.(address)).toBe('nobody');
    const client = connect({ members: [{ id: 'n2', address }], tls: tlsOf('client') });
    await expect(client.read(null, { timeoutMs: 20 })).rejects.toThrow();
    await client.close();
    expect(dns.pending).toEqual([host]);
  });

  it('reach a restarted peer while two other names occupy all lookup threads', async () => {
    const n1 = await world.open('n1', { tls: tlsOf('n1') });
    const n2 = await world.open('n2', { tls: tlsOf('n2') });
    // The peer does not listen on the first address.
    dns.records.set(`healthy-${kind}.test`, ['::1', '127.0.0.1']);
    const address = n2.address.replace('127.0.0.1', `healthy-${kind}.test`);
    const healthy = { id: 'n2', incarnation: null, address };
    n1.setPeers(healthy);
    await n1.reach(n2);
    const slow = ['n3', 'n4'].map((id) => {
      dns.records.set(`${id}-${kind}.test`, 'hang');
      return { id, incarnation: null, address: `${id}-${kind}.test:7001` };
    });
    n1.setPeers(healthy, ...slow);
    await until(() => dns.pending.length === 2, 'both slow lookups to start');
    await n2.transport.close();
    await n1.reach(await world.open('n2', { tls: tlsOf('n2'), listen: n2.address }));
  });
});
