import { createWriteStream } from 'node:fs';
import { join } from 'node:path';
import { pipeline } from 'node:stream/promises';
import type { Admin, Client } from 'kontiki/client';
import { expect, it, onTestFinished, vi } from 'vitest';
import { eventually } from '../../support/waiting.ts';
import { current, type Library, loadPrevious } from '../libraries.ts';
import { type WorkloadName, workloads } from '../workloads.ts';
import { WorkloadCluster } from './workload-cluster.ts';

// Replicas, hosts, clients, coordinators and admin clients of the previous release work with those of this build.

interface Side {
  readonly kontiki: Library;
  readonly client: Client<unknown, unknown, unknown, unknown>;
  readonly admin: Admin;
}

/** One group, with a client and an admin client of each build. */
class Group {
  readonly name: WorkloadName;
  readonly previous: Side;
  readonly current: Side;
  readonly sides: readonly Side[];
  readonly #cluster: WorkloadCluster;
  #round = 0;
  #transfers = 0;

  constructor(cluster: WorkloadCluster, name: WorkloadName, previous: Library) {
    const connect = (kontiki: Library): Side => ({
      kontiki,
      client: cluster.connect(kontiki, name),
      admin: cluster.connectAdmin(kontiki, name),
    });
    this.name = name;
    this.previous = connect(previous);
    this.current = connect(current);
    this.sides = [this.previous, this.current];
    this.#cluster = cluster;
  }

  /** Makes `id` the leader. The two admin clients take turns. */
  async lead(id: string): Promise<void> {
    const node = this.#cluster.node(id, this.name);
    await node.ready();
    if (node.status().role === 'leader') return;
    this.#transfers += 1;
    const { admin } = this.#transfers % 2 === 0 ? this.previous : this.current;
    expect(await admin.transferLeadership(id)).toMatchObject({ id });
  }

  /** Runs the workload with the clients of both builds, while `leader` leads. */
  async write(leader: string): Promise<void> {
    await this.lead(leader);
    const workload = workloads[this.name];
    for (const { kontiki, client } of this.sides) {
      this.#round += 1;
      const coordinator = await workload.write(kontiki, client, this.#round);
      onTestFinished(() => coordinator?.close());
    }
    const read = ({ kontiki, client }: Side): Promise<object> => workload.read(kontiki, client);
    expect(await read(this.current)).toMatchObject(await read(this.previous));
  }

  /** Compares the replicas. Each admin client asks a member that runs the other build. */
  async expectAgreement(on: { previous: string; current: string }): Promise<void> {
    expect(await this.previous.admin.checkConsistency({ member: on.current })).toMatchObject({
      verdict: 'agreed',
    });
    expect(await this.current.admin.checkConsistency({ member: on.previous })).toMatchObject({
      verdict: 'agreed',
    });
    // The digests leave out the timers and versions. A lease's renewal can be under way, so the replicas may need a moment.
    const tablesOf = (id: string): string => {
      const { timers, versions } = this.#cluster.node(id, this.name).status();
      return JSON.stringify([
        timers?.pending,
        timers?.nextDueAt,
        versions.active.index,
        versions.active.format,
      ]);
    };
    await expect
      .poll(() => [...new Set(this.#cluster.ids.map(tablesOf))], { timeout: 10_000 })
      .toHaveLength(1);
  }
}

/** Checks that every entry had the same result or refusal, whichever replica applied it. */
function expectSameOutcomes({ applied }: WorkloadCluster): void {
  const earlier = new Map<string, unknown>();
  for (const { group, by, outcomes } of applied) {
    for (const [index, outcome] of Object.entries(outcomes)) {
      const entry = `entry ${index} of ${group}`;
      if (earlier.has(entry)) expect(outcome, `${entry} on ${by}`).toEqual(earlier.get(entry));
      else earlier.set(entry, outcome);
    }
  }
}

// At the activation n1 runs this build, and n3 the previous release. Each of them leads one for each adapter.
it.for([
  { what: 'hosts with TLS', tls: true, activatedBy: { sqlite: 'n1', level: 'n3', coordination: null } },
  { what: 'SQLite nodes with TLS', tls: true, activatedBy: { sqlite: 'n3' } },
  { what: 'Level nodes', tls: false, activatedBy: { level: 'n1' } },
])(
  '$what are upgraded one at a time, activate a version while mixed, and are downgraded',
  async ({ tls, activatedBy }, context) => {
    const previous = await loadPrevious(context);
    const leaders = new Map(Object.entries(activatedBy) as [WorkloadName, string | null][]);
    const cluster = await WorkloadCluster.create({ groups: [...leaders.keys()], tls });
    await Promise.all(cluster.ids.map((id) => cluster.start(id, previous, 1)));
    const groups = [...leaders.keys()].map((name) => new Group(cluster, name, previous));
    const versioned = groups.filter(({ name }) => name !== 'coordination');
    const inEach = (work: (group: Group) => Promise<unknown>, some = groups) => Promise.all(some.map(work));

    /** Restarts `id` so far behind that it needs a snapshot from `leader`. */
    const restartBehind = async (id: string, kontiki: Library, leader: string): Promise<void> => {
      await inEach((group) => group.lead(leader));
      await cluster.stop(id);
      await inEach((group) => group.write(leader));
      for (const other of cluster.ids.filter((one) => one !== id))
        await inEach(({ name }) => cluster.node(other, name).snapshot());
      await cluster.start(id, kontiki, 2);
      await inEach(({ name }) =>
        eventually(() => cluster.node(id, name).metrics().raft_snapshots_installed_total || undefined),
      );
    };

    await inEach((group) => group.write('n3'));
    await restartBehind('n1', current, 'n3');
    for (const group of groups.filter(({ name }) => name === 'sqlite')) {
      await group.lead('n1');
      await expect(
        group.previous.admin.activateVersion(2),
        'n2 and n3 lack the version',
      ).rejects.toMatchObject({
        constructor: previous.ActivationRefused,
        reason: 'unsupported-version',
      });
    }
    await restartBehind('n3', previous, 'n1');
    await inEach((group) => group.expectAgreement({ previous: 'n3', current: 'n1' }));

    await cluster.stop('n2');
    await cluster.start('n2', current, 2);
    await inEach(async (group) => {
      const leader = leaders.get(group.name) ?? '';
      await group.lead(leader);
      await (leader === 'n1' ? group.previous : group.current).admin.activateVersion(2);
    }, versioned);
    for (const leader of ['n3', 'n2']) await inEach((group) => group.write(leader));
    await inEach((group) => group.expectAgreement({ previous: 'n3', current: 'n1' }));

    await cluster.stop('n1');
    await cluster.start('n1', previous, 2);
    await inEach((group) => group.write('n1'));
    await inEach((group) => group.expectAgreement({ previous: 'n1', current: 'n2' }));
    for (const { name } of versioned)
      expect(cluster.node('n1', name).status().versions.active.stateMachine).toBe(2);
    expectSameOutcomes(cluster);
    expect(cluster.problems).toEqual([]);
  },
);

/** Starts hosts of which n1 runs this build, and n2 and n3 the previous release. They bootstrap their groups together. */
async function mixedHosts(previous: Library): Promise<{ cluster: WorkloadCluster; group: Group }> {
  const cluster = await WorkloadCluster.create({ groups: ['coordination', 'level'], tls: false });
  await Promise.all(cluster.ids.map((id) => cluster.start(id, id === 'n1' ? current : previous, 2)));
  return { cluster, group: new Group(cluster, 'coordination', previous) };
}

it('coordinators exclude each other under leaders of both builds', async (context) => {
  const { cluster, group } = await mixedHosts(await loadPrevious(context));
  const coordinatorOf = ({ kontiki, client }: Side) => {
    const coordinator = new kontiki.Coordinator<number>(client, { ttlMs: 60_000 });
    onTestFinished(() => coordinator.close());
    return coordinator;
  };
  const [older, newer] = [coordinatorOf(group.previous), coordinatorOf(group.current)];
  await group.lead('n2');
  for (const [holder, waiter, leader] of [
    [older, newer, 'n1'],
    [newer, older, 'n2'],
  ] as const) {
    const lease = await holder.leases.grant();
    const leadership = await holder.elections.campaign('job', 'holder', { lease });
    const next = waiter.locks.request('job', ({ token }) => token);
    await vi.waitUntil(async () => (await holder.locks.query('job')).pending.length === 1, {
      timeout: 10_000,
    });
    await group.lead(leader);

    await lease.renew();
    await holder.kv.put('fenced', 1, { ifLock: leadership });
    expect(await waiter.elections.leader('job')).toMatchObject({
      value: 'holder',
      token: leadership.token,
    });
    await leadership.resign();
    expect(await next).toBeGreaterThan(leadership.token);
    const stale = { name: 'job', token: leadership.token };
    await expect(waiter.kv.put('fenced', 2, { ifLock: stale })).rejects.toMatchObject({
      reason: 'condition-failed',
    });

    const { id } = await holder.leases.grant({ ttlMs: 100, keepAlive: false });
    await vi.waitUntil(async () => (await waiter.leases.get(id)) === null, { timeout: 10_000 });
  }
  await group.expectAgreement({ previous: 'n2', current: 'n1' });
  expectSameOutcomes(cluster);
  expect(cluster.problems).toEqual([]);
});

it('admin clients operate hosts of the other build', async (context) => {
  const { cluster, group } = await mixedHosts(await loadPrevious(context));
  await group.write('n1');
  for (const [{ admin, kontiki }, member, from] of [
    [group.previous, 'n1', 'n2'],
    [group.current, 'n2', 'n1'],
  ] as const) {
    await group.lead(member);
    const { members } = await admin.status();
    expect(members).toMatchObject(cluster.ids.map((id) => ({ id, status: { id }, error: null })));
    expect(await admin.snapshot({ member })).toMatchObject({ index: expect.any(Number) });
    await expect(admin.snapshot({ member: 'n9' })).rejects.toMatchObject({
      constructor: kontiki.AdminRefused,
      reason: 'unknown-member',
    });

    expect(await admin.changeMembership({ demote: ['n3'] })).toMatchObject({ learners: [{ id: 'n3' }] });
    expect(await admin.changeMembership({ promote: ['n3'] })).toMatchObject({ learners: [] });
    await expect(admin.abortMembershipChange()).rejects.toMatchObject({
      constructor: kontiki.MembershipRefused,
    });

    const backup = join(cluster.folder, `${member}.backup`);
    await pipeline(admin.backup({ member }), createWriteStream(backup));
    await kontiki.restoreBackup({
      backup,
      out: `${backup}.restored`,
      members: [{ id: 'a', address: 'a:1' }],
      waitForLeases: false,
    });

    const drained = await admin.hosts.drain(member);
    expect(drained.hosts).toContainEqual(expect.objectContaining({ id: member, leaders: 0 }));
    await admin.hosts.release(member);
    expect((await admin.hosts.list()).groups.map(({ name }) => name)).toEqual(['coordination', 'level']);
    const save = (old: AsyncIterable<Uint8Array>) => pipeline(old, createWriteStream(`${backup}.old`));
    expect(await admin.repairState({ member, from, save })).toMatchObject({ from });
  }
  await group.expectAgreement({ previous: 'n2', current: 'n1' });
  expectSameOutcomes(cluster);
  expect(cluster.problems).toEqual([]);
});
