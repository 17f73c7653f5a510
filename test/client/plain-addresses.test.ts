import { expect, it, onTestFinished } from 'vitest';
import { connect } from '../../src/client/index.ts';
import type { Dial } from '../../src/transport/client-channel.ts';
import { VirtualCluster } from '../support/virtual-cluster.ts';
import { ServedCluster } from './served-cluster.ts';

const ids = ['a', 'b', 'c'];

async function openOverTcp(options = {}): Promise<string> {
  const cluster = new ServedCluster();
  onTestFinished(() => cluster.close());
  await cluster.openAlone('a', {}, options);
  return cluster.members.map(({ address }) => address).join();
}

it('connect takes addresses as a string, a list or an option', async () => {
  const address = await openOverTcp();
  const forms = [address, `${address}, a=${address}`, [address], { members: [`a=${address}`] }];
  for (const [at, form] of forms.entries()) {
    const client = connect(form);
    expect(await client.propose(1).finally(() => client.close())).toBe(at + 1);
  }
});

it('a refusal at a plain address fails the call with its reason', async () => {
  const client = connect(await openOverTcp({ serveClients: false }));
  await expect(client.read('total').finally(() => client.close())).rejects.toMatchObject({
    reason: 'not-served',
  });
});

it.each([
  ['', /members\[0\].address/],
  ['localhost', /is not an address: expected host:port/],
  ['a=x:1,a=y:1', /listed twice/],
  ['=x:1', /members\[0\].id/],
  [{ members: [{ id: '', address: 'x:1' }] }, /members\[0\].id/],
  [{ members: ['x:1'], tls: {} }, /needs the id that its certificate names; write "ID=x:1"/],
])('connect refuses %j', (options, message) => {
  expect(() => connect(options as never)).toThrow(message);
});

it('a client keeps using addresses that differ from the advertised ones, also one that answers late', () =>
  VirtualCluster.play(async (cluster) => {
    await cluster.bootstrap(ids, { serveClients: true });
    const { leader, clientPlatform } = cluster;
    const forwarded = new Set([`outside-${leader.id}`]);
    const dial: Dial = ({ id, address }, hello, owner) =>
      clientPlatform.dial(
        { id, address: forwarded.has(address) ? address.slice(-1) : 'nowhere' },
        hello,
        owner,
      );
    const members = ids.map((id) => `outside-${id}`);
    const client = connect({ members, platform: { ...clientPlatform, dial } });
    expect(await client.propose(1)).toBe(1);
    for (const address of members) forwarded.add(address);
    await leader.close();
    expect(await client.propose(1)).toBe(2);
    await client.close();
  }));

it('a client stops dialling a dead address once it has reached every member', () =>
  VirtualCluster.play(async (cluster) => {
    await cluster.bootstrap(ids, { serveClients: true });
    const { clientPlatform } = cluster;
    const dialled: string[] = [];
    const dial: Dial = (to, hello, owner) => {
      dialled.push(to.address);
      return clientPlatform.dial(to, hello, owner);
    };
    const client = connect({ members: ['gone', 'a'], platform: { ...clientPlatform, dial } });
    expect(await client.propose(1)).toBe(1);
    const pass = (ms: number) => new Promise<void>((resolve) => clientPlatform.clock.setTimer(ms, resolve));
    await pass(1000);
    dialled.length = 0;
    await pass(10_000);
    expect(dialled).toEqual([]);
    await client.close();
  }));

it('a client follows a plain address that leads to another member, as behind a load balancer', () =>
  VirtualCluster.play(async (cluster) => {
    await cluster.bootstrap(ids, { serveClients: true });
    const { leader, clientPlatform } = cluster;
    let backend = leader.id;
    // As over TCP, an attempt fails if it reaches a replica with another id than the expected one.
    const dial: Dial = ({ id, address }, hello, owner) => {
      const isReached = address === 'balancer' && (id === '' || id === backend);
      return clientPlatform.dial({ id, address: isReached ? backend : 'nowhere' }, hello, owner);
    };
    const client = connect({ members: ['balancer'], platform: { ...clientPlatform, dial } });
    expect(await client.propose(1)).toBe(1);
    backend = ids.find((id) => id !== leader.id) ?? '';
    await leader.close();
    expect(await client.propose(1)).toBe(2);
    await client.close();
  }));

it('a client with a plain address needs no connection besides the one that its process has', async () => {
  const cluster = new ServedCluster();
  onTestFinished(() => cluster.close());
  await cluster.openAlone('a', { clientConnectionsMax: 1 });
  expect(await cluster.connect().propose(1)).toBe(1);
  const client = connect(cluster.members.map(({ address }) => address));
  expect(await client.propose(1).finally(() => client.close())).toBe(2);
});
