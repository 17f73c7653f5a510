import { join } from 'node:path';
import { expect, it } from 'vitest';
import type { CallTarget } from '../../../src/definition/caller/call-target.ts';
import { testMachine } from '../../lab/cli/test-machine.ts';
import { endpointsOf } from '../../service/support.ts';
import { runCli } from '../../support/cli.ts';
import { temporaryFolder } from '../../support/folders.ts';
import type { VirtualCluster } from '../../support/virtual-cluster.ts';
import { SECRET } from '../../transport/secrets.ts';
import { closedLater, current, type Library, loadPrevious } from '../libraries.ts';
import { deploy, expectAgreement, lead, members, play } from './virtual-members.ts';

const KEYED = { idempotencyKey: 'order 1' };

type Order = { id: number; caller: string | null; user: string | null };

const credential = (name: string, allow: string[]) =>
  current.createCredential({ secret: SECRET, name, allow });
const clientOf = (members: string[], secret: string, group = 'default') =>
  closedLater(current.connect({ members, secret, group }));

const desk = (kontiki: Library) =>
  kontiki.defineStateMachine({
    replicate: 'writes',
    tables: { orders: kontiki.table((order: Order) => order.id) },
    commands: {
      order: (db, _input, { caller = null, user = null }) =>
        db.orders.put({ id: db.orders.size, caller, user }),
    },
    queries: { count: (db) => db.orders.size },
  });

/** Starts a member whose clients all have a credential, with the name that `nameOf` returns when they connect. */
function startNamed(cluster: VirtualCluster, id: string, kontiki: Library, nameOf: () => string) {
  const transport = cluster.network.transport(id);
  const serve = transport.serveClients?.bind(transport) ?? expect.unreachable();
  const caller = () => ({ name: nameOf(), grants: ['call:*', 'user:*'], issuedAt: 0, expiresAt: null });
  transport.serveClients = (group, accept) =>
    serve(group, (channel) => accept(Object.assign(channel, { caller: caller() })));
  return deploy(cluster, id, kontiki, desk(kontiki), { transport });
}

/** Three members of a service with a secret, each of either build. */
async function service() {
  const [folder, endpoints] = [temporaryFolder(), await endpointsOf('a', 'b', 'c')];
  const common = { endpoints, secret: SECRET, logger: { info() {}, warn() {}, error() {} } };
  const running = new Map();
  const admin = closedLater(current.connectAdmin({ members: endpoints, secret: SECRET }));
  const variables = { KONTIKI_ENDPOINTS: endpoints.join(), KONTIKI_SECRET: SECRET };
  const start = async (id: string, kontiki: Library) => {
    await running.get(id)?.close();
    const node = { raft: { electionTimeoutMinMs: 1500, electionTimeoutMaxMs: 3000 } };
    const place = { id, directory: join(folder, id), module: { machine: desk(kontiki) }, node };
    running.set(id, closedLater(await kontiki.start({ ...common, ...place })));
  };
  return {
    endpoints,
    deploy: (kontiki: Library, ...ids: string[]) => Promise.all(ids.map((id) => start(id, kontiki))),
    instance: async (secret: string) =>
      closedLater(await current.start({ ...common, role: 'client', secret })),
    async lead(id: string) {
      for (const group of ['default', 'machine'])
        await admin
          .group(group)
          .transferLeadership(id)
          .catch((error) => expect(error.reason).toBe('already-leader'));
    },
    async kontiki(...args: string[]) {
      const { code, out, err } = await runCli(args, testMachine({ variables }));
      expect(code, out + err).toBe(0);
      return out;
    },
  };
}

it('credentials work through members and leaders of both releases, and the cluster can go back', async (context) => {
  const release = await loadPrevious(context);
  const cluster = await service();
  const allow = ['call:*', 'user:*', 'write:*', 'lock:*'];
  const secrets = [
    await credential('web', allow),
    await release.createCredential({ secret: SECRET, name: 'web', allow }),
  ];
  const ada = { user: 'ada' };
  await Promise.all([cluster.deploy(current, 'a'), cluster.deploy(release, 'b', 'c')]);
  const bind = (endpoint: string, secret: string, options = {}) =>
    desk(current).bind(clientOf([endpoint], secret, 'machine'), options);
  const servers = cluster.endpoints.slice(0, 2).map((endpoint, at) => bind(endpoint, secrets[at] ?? '', ada));
  const worker = await cluster.instance(secrets[0] ?? '');
  const orders: Order[] = [];
  const expectAllToWork = async (leader: string) => {
    await cluster.lead(leader);
    const id = orders.length;
    orders.push({ id, caller: 'web', user: 'ada' });
    for (const server of servers)
      for (const order of orders)
        expect(await server.order(null, { idempotencyKey: `${order.id}` })).toEqual(order);
    await worker.locks.request('door', (lock) => worker.kv.put('key', id, { ifLock: lock }));
    for (const group of ['default', 'machine']) await cluster.kontiki('check', '--group', group);
  };
  for (const leader of ['b', 'a', 'c']) await expectAllToWork(leader);

  // The member `a` goes back with a snapshot of this build, and then leads.
  for (const group of ['default', 'machine'])
    await cluster.kontiki('snapshot', '--member', 'a', '--group', group);
  await cluster.deploy(release, 'a');
  await expectAllToWork('a');
});

it('a record of the previous release answers only its own caller, because it does not name its command', async (context) => {
  const release = await loadPrevious(context);
  await play([current, release], async (cluster) => {
    let name = '';
    await Promise.all(
      members.map(({ id }) => startNamed(cluster, id, id === 'a' ? current : release, () => name)),
    );
    const order = async (caller: string | null, user: string) => {
      name = caller ?? '';
      const client = current.connect({ members, platform: cluster.clientPlatform });
      const target = caller === null ? (cluster.leader as never) : client;
      const { id } = await desk(current).bind(target, { user }).order(null, KEYED);
      await client.close();
      return id;
    };
    await lead(cluster, 'b');
    expect([await order('web-1', 'ada'), await order(null, 'bob')]).toEqual([0, 1]);
    await lead(cluster, 'a');
    expect([await order('web-1', 'ada'), await order(null, 'bob')]).toEqual([0, 1]);
    expect([await order('web-2', 'ada'), await order('web-2', 'bob')]).toEqual([2, 3]);
    expect([await order('web-1', 'ada'), await order(null, 'bob')]).toEqual([0, 1]);

    // The previous release takes a pointer for no record, and finds the record of the same caller.
    await lead(cluster, 'c');
    expect([await order('web-2', 'ada'), await order(null, 'ada')]).toEqual([2, 4]);
    await expectAgreement(cluster);
    await cluster.close();
  });
});

it('a member of the previous release installs a snapshot with the idempotency records of callers and users, and passes them on', async (context) => {
  const release = await loadPrevious(context);
  await play([current, release], async (cluster) => {
    const start = (id: string, kontiki: Library) => startNamed(cluster, id, kontiki, () => 'web');
    const orderAll = async () => {
      const client = current.connect({ members, platform: cluster.clientPlatform });
      const orders: Order[] = [];
      for (const target of [client, cluster.leader as never] as CallTarget[])
        for (const options of [{}, { user: target === client ? 'ada' : 'bob' }])
          orders.push(await desk(current).bind(target, options).order(null, KEYED));
      await client.close();
      return orders;
    };
    /** Starts a member that has missed entries, after the others have compacted their logs. */
    const catchUp = async (id: string, kontiki: Library) => {
      // A leader keeps the entries for a follower that it has recently heard from.
      await cluster.sleep(120_000);
      for (const node of cluster.nodes) await node.snapshot();
      let installed = 0;
      (await start(id, kontiki)).on('snapshot-installed', () => void installed++);
      await expectAgreement(cluster);
      expect(installed).toBe(1);
    };

    await Promise.all([start('a', current), start('b', release), start('c', release)]);
    await lead(cluster, 'a');
    await cluster.stop('c');
    const orders = await orderAll();
    expect(orders.map(({ caller, user }) => `${caller} ${user}`)).toEqual([
      'web null',
      'web ada',
      'null null',
      'null bob',
    ]);
    await catchUp('c', release);

    await lead(cluster, 'c');
    await cluster.stop('a');
    await desk(release)
      .bind(cluster.leader as never)
      .order(null);
    await catchUp('a', current);
    await lead(cluster, 'a');
    expect(await orderAll()).toEqual(orders);
    await cluster.close();
  });
});
