import { CommandRefused } from 'kontiki';
import { connect } from 'kontiki/client';
import { memoryStorage } from 'kontiki/storage';
import { memoryNetwork } from 'kontiki/transport';
import { expect, it, onTestFinished } from 'vitest';
import { connectSqlite } from '../../bench/support/sqlite-driver.ts';
import { temporaryFolder } from './check-directories.ts';
import * as office from './programs/0.2.0/box-office.ts';
import * as scheduler from './programs/0.2.0/scheduler.ts';
import { levelSeats, type OwnFiles, OwnSeats, sqliteSeats } from './programs/0.2.0/stores.ts';

// `npm run check` compiles the programs for 0.2.0, and this test runs them (docs/promises.md). It also
// passes in a checkout of that release.

function closedLater<Closable extends { close(): Promise<void> }>(closable: Closable): Closable {
  onTestFinished(() => closable.close());
  return closable;
}

it.for(['SQLite', 'Level', 'a store of its own'] as const)(
  'a program with timers, events, versions and admin calls runs on %s',
  async (store) => {
    const [directory, network, storage] = [await temporaryFolder(), memoryNetwork(), memoryStorage()];
    const files: OwnFiles = {};
    const log: string[] = [];
    const open = async (): Promise<office.Office> => {
      const machines = {
        SQLite: () => sqliteSeats(directory, connectSqlite),
        Level: () => levelSeats(directory),
        'a store of its own': () => new OwnSeats(files),
      };
      return closedLater(await office.openOffice(network, storage, machines[store](), log));
    };
    const node = await open();
    const members = [{ id: 'n1', address: 'n1' }];
    const client: office.OfficeClient = closedLater(connect({ members, platform: { dial: network.dial } }));
    const admin = closedLater(office.operatorOf(network, ['n1']));
    expect(await office.leadingTerm(node)).toBe(node.status().term);

    expect(await client.propose({ seat: 'a1', owner: 'ada', forMs: 3_600_000 })).toBe(1);
    await expect(client.propose({ seat: 'a1', owner: 'bob', forMs: 0 })).rejects.toThrow(CommandRefused);
    for (const seat of ['a2', 'b1']) await node.propose({ seat, owner: 'bob', forMs: 1 });
    const released = await office.firstReleased(client, 0);
    expect(released).toMatchObject({ event: { seat: 'b1' }, cursor: { sequence: 2 } });
    expect([await client.read('a1'), await client.read('b1')]).toEqual(['ada', null]);

    await admin.activateVersion(2);
    expect(await office.describeCluster(admin)).toEqual(['n1: version 2 of 2, timers: 1']);
    await node.close();

    const restarted = await open();
    expect(await restarted.read('a1')).toBe('ADA');
    await restarted.propose({ seat: 'b2', owner: 'bob', forMs: 1 });
    expect((await office.firstReleased(restarted, released?.cursor ?? 0))?.event).toEqual({ seat: 'b2' });
    expect(log.sort()).toEqual(['activateVersion started', 'activateVersion succeeded', 'version 2']);
  },
);

it('a program with hosts, a router and placement calls runs', async () => {
  const network = memoryNetwork();
  const [ids, groups] = [
    ['n1', 'n2'],
    ['east', 'west'],
  ];
  const log: string[] = [];
  await Promise.all(ids.map(async (id) => closedLater(await office.openHost(network, id, ids, groups, log))));
  const router = closedLater(office.routerOf(network, ids, groups));
  for (const group of groups) await router.clientOfGroup(group).read('a1');
  await router.clientFor('a1').propose({ seat: 'a1', owner: 'ada', forMs: 3_600_000 });
  expect(await router.clientOfGroup(router.groupOf('a1')).read('a1')).toBe('ada');
  expect(log.sort()).toEqual(['n1 opened east', 'n1 opened west', 'n2 opened east', 'n2 opened west']);

  const admin = closedLater(office.operatorOf(network, ids));
  const { hosts } = await admin.hosts.balanceLeaders();
  expect(hosts).toMatchObject(ids.map((id) => ({ id, replicas: 2, leaders: 1, error: null })));
  expect(await admin.group('east').checkConsistency()).toMatchObject({ verdict: 'agreed' });
});

it('a program with locks, elections, leases and watched keys runs', async () => {
  const node = closedLater(await scheduler.openNode());
  const coordinator = closedLater(scheduler.coordinatorOf(node));
  const { kv, locks } = coordinator;
  await kv.put('job/1', 'report');
  const { revision } = await kv.put('job/2', 'backup');
  const fences = [];
  for (const job of await scheduler.jobs(coordinator)) fences.push(await scheduler.finish(coordinator, job));
  expect(fences.map(({ token }) => token)).toEqual([1, 2]);
  expect(await scheduler.firstRevision(coordinator, revision + 1)).toEqual([
    'done/report=job/1',
    'job/1 deleted',
  ]);
  expect((await kv.get('job/1', { revision }))?.value).toBe('report');
  expect(await kv.put('late', '', { ifLock: fences[0] }).catch(scheduler.reasonOf)).toBe('condition-failed');

  const { lease, leadership } = await scheduler.register(coordinator, 'one');
  expect(lease.ttlMs).toBe(10_000);
  expect(await scheduler.observedLeader(coordinator)).toBe('one');
  expect(await locks.request('scheduler', { ifAvailable: true }, (lock) => lock)).toBeNull();
  // Another process gets the lease's id and the token as plain values.
  await kv.put('instances/two', 'up', {
    lease: lease.id,
    ifLock: { name: 'scheduler', token: leadership.token },
  });
  await lease.revoke();
  expect(scheduler.reasonOf(leadership.signal.reason)).toBe('revoked');
  expect((await kv.delete({ prefix: 'instances/' })).deleted).toBe(0);
  expect(await coordinator.jump(100)).toBeGreaterThan(revision + 100);
});
