import { join } from 'node:path';
import { expect, it } from 'vitest';
import type { CallTarget } from '../../../src/definition/call-target.ts';
import { decodeCredential } from '../../../src/transport/tcp/tls/credential.ts';
import { testMachine } from '../../lab/cli/test-machine.ts';
import { PATIENTLY } from '../../service/backup/support.ts';
import { endpointsOf } from '../../service/support.ts';
import { runCli } from '../../support/cli.ts';
import { temporaryFolder } from '../../support/folders.ts';
import { SECRET } from '../../transport/secrets.ts';
import { closedLater, current, type Library, loadPrevious } from '../libraries.ts';
import { deploy, expectAgreement, lead, members, play } from './virtual-members.ts';

const FINISH = 'Finish the upgrade of every member to Kontiki 0.13.0';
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
    running,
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

it('a member of the previous release refuses a credential as a client and as a peer', async (context) => {
  const release = await loadPrevious(context);
  const endpoints = await endpointsOf('a', 'b');
  const pair = endpoints.map((endpoint) => ({ id: endpoint.charAt(0), address: endpoint.slice(2) }));
  const open = async (kontiki: Library, id: string, options: object) =>
    closedLater(
      await kontiki.RaftNode.open({
        id,
        bootstrap: { members: pair },
        storage: kontiki.memoryStorage(),
        transport: kontiki.tcpTransport({
          listen: pair.find((one) => one.id === id)?.address ?? '',
          ...options,
        }),
        stateMachine: { apply: (value) => value, query: () => 'answer' },
        serveClients: true,
      }),
    );
  const member = await open(release, 'a', { secret: SECRET });
  const secret = await credential('b', ['call:*', 'admin:*']);
  await expect(clientOf(endpoints.slice(0, 1), secret).read(null)).rejects.toMatchObject({
    reason: 'not-trusted',
    message: expect.stringContaining('still runs Kontiki 0.12.0: finish its upgrade first'),
  });

  // The peer trusts the member, so it is the member that refuses the peer's connection.
  const peer = await open(current, 'b', { tls: { ...decodeCredential(secret), isOf: () => true } });
  await expect
    .poll(() => peer.status().notReady, PATIENTLY)
    .toMatch(/a is unreachable .* has another secret/);
  expect(member.metrics().transport_messages_received_total).toBe(0);
  expect(member.status().leader).toBeNull();

  // The same peer is accepted with the secret.
  await peer.close();
  await open(current, 'b', { secret: SECRET });
  expect(await clientOf(endpoints, SECRET).read(null)).toBe('answer');
});

it('each refusal during an upgrade says what is missing, and the cluster can go back until version 3 is active', async (context) => {
  const release = await loadPrevious(context);
  const cluster = await service();
  const [onNew = '', onOld = ''] = cluster.endpoints;
  const secret = await credential('web', ['call:*', 'user:*', 'write:*', 'lock:*']);
  const bind = (endpoint: string, given: string, options = {}) =>
    desk(current).bind(clientOf([endpoint], given, 'machine'), options);
  const ada = { user: 'ada' };
  await cluster.deploy(release, 'a', 'b', 'c');

  const early = bind(onOld, SECRET, ada);
  await expect(early.order(null, KEYED)).rejects.toThrow(FINISH);
  await expect(early.count()).rejects.toThrow(FINISH);
  await expect(early.count.watch().next()).rejects.toThrow(FINISH);

  // The new member serves a credential, and forwards its commands to a leader of the previous release.
  await cluster.deploy(current, 'a');
  await cluster.lead('b');
  const web = bind(onNew, secret);
  expect(await web.count()).toBe(0);
  await expect(web.order(null, KEYED)).rejects.toThrow(FINISH);
  const own = desk(current).bind(cluster.running.get('a').machine(), ada);
  await expect(own.order(null, KEYED)).rejects.toThrow(FINISH);
  const worker = await cluster.instance(secret);
  await worker.kv.put('key', 'from the worker');
  await expect(worker.leases.grant()).rejects.toThrow('upgrade every member, and run `kontiki upgrade 3`');
  expect(await cluster.kontiki('status')).not.toContain('kontiki upgrade');

  // The refusals have used up no key.
  await cluster.lead('a');
  const orders = [
    { id: 0, caller: 'web', user: null },
    { id: 1, caller: 'web', user: 'ada' },
    { id: 2, caller: null, user: 'ada' },
  ];
  const orderAll = async () => [
    await bind(onNew, secret).order(null, KEYED),
    await bind(onNew, secret, ada).order(null, KEYED),
    await bind(onNew, SECRET, ada).order(null, KEYED),
  ];
  expect(await orderAll()).toEqual(orders);
  for (const group of ['default', 'machine']) await cluster.kontiki('check', '--group', group);

  for (const id of ['b', 'c']) await cluster.deploy(current, id);
  await expect(worker.locks.request('lock', () => {})).rejects.toThrow('`kontiki upgrade 3 --group default`');
  expect((await cluster.kontiki('status')).replace(/\s+/g, ' ')).toMatch(
    /version 2 is active.*cannot be undone.*`kontiki upgrade 3 --group default`/,
  );

  // The member `a` goes back with a snapshot of this build, and then leads.
  for (const group of ['default', 'machine'])
    await cluster.kontiki('snapshot', '--member', 'a', '--group', group);
  for (const id of ['a', 'b', 'c']) await cluster.deploy(release, id);
  await cluster.lead('a');
  const former = cluster.running.get('a');
  expect(await desk(release).bind(former.machine()).order(null, KEYED)).toMatchObject({ id: 3 });
  expect((await former.kv.get('key')).value).toBe('from the worker');
  for (const group of ['default', 'machine']) await cluster.kontiki('check', '--group', group);

  for (const id of ['a', 'b', 'c']) await cluster.deploy(current, id);
  expect(await orderAll()).toEqual(orders);
  await cluster.kontiki('upgrade', '3', '--group', 'default');
  expect(await (await cluster.instance(secret)).locks.request('lock', () => 'held')).toBe('held');
  expect(await cluster.kontiki('status')).not.toContain('kontiki upgrade');
  await expect(cluster.deploy(release, 'c')).rejects.toThrow('version 3');
});

it('a member of the previous release installs a snapshot with the idempotency records of callers and users, and passes them on', async (context) => {
  const release = await loadPrevious(context);
  await play([current, release], async (cluster) => {
    const start = (id: string, kontiki: Library) => {
      const transport = cluster.network.transport(id);
      const serve = transport.serveClients?.bind(transport) ?? expect.unreachable();
      const caller = { name: 'web', grants: ['call:*', 'user:*'], issuedAt: 0, expiresAt: null };
      transport.serveClients = (group, accept) =>
        serve(group, (channel) => accept(Object.assign(channel, { caller })));
      return deploy(cluster, id, kontiki, desk(kontiki), { transport });
    };
    const orderAll = async () => {
      const client = current.connect({ members, platform: cluster.clientPlatform });
      const orders: Order[] = [];
      for (const target of [client, cluster.leader as never] as CallTarget[])
        for (const options of [{}, { user: 'ada' }])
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
      'null ada',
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
