import { join } from 'node:path';
import type { Service } from 'kontiki/service';
import { expect, it, vi } from 'vitest';
import { sqliteDriverName as driver } from '../../../bench/support/sqlite-driver.ts';
import { freePorts } from '../../../lab/worlds/world/processes/free-ports.ts';
import { temporaryFolder } from '../../support/folders.ts';
import { closedLater, current, type Library, loadPrevious } from '../libraries.ts';
import { readService, startService, writeService } from '../workloads.ts';

const ids = ['n1', 'n2', 'n3'];
const groups = ['default', 'sql', 'machine'];
const patiently = { timeout: 120_000 };

function unlessLeader(error: { reason?: string }): void {
  if (error.reason !== 'already-leader') throw error;
}

class Services {
  readonly #folder = temporaryFolder();
  readonly #running = new Map<string, Service>();
  readonly #endpoints: string[];
  #rounds = 0;

  constructor(ports: readonly number[]) {
    this.#endpoints = ids.map((id, at) => `${id}=127.0.0.1:${ports[at]}`);
  }

  async deploy(id: string, kontiki: Library): Promise<Service> {
    await this.#running.get(id)?.close();
    const node = {
      requestTimeoutMs: 60_000,
      raft: { electionTimeoutMinMs: 1500, electionTimeoutMaxMs: 3000 },
    };
    const options = { id, endpoints: this.#endpoints, driver, migrations: 1, node };
    const service = closedLater(await startService(kontiki, join(this.#folder, id), options));
    this.#running.set(id, service);
    return service;
  }

  async client(kontiki: Library): Promise<Service> {
    const options = { role: 'client', endpoints: this.#endpoints, driver, migrations: 1 } as const;
    return closedLater(await startService(kontiki, join(this.#folder, 'client'), options));
  }

  sqlClient(timeoutMs: number) {
    const cluster = closedLater(current.connect({ members: this.#endpoints, group: 'sql' }));
    return new current.SqlClient(cluster as never, { timeoutMs });
  }

  admin(kontiki: Library) {
    return closedLater(kontiki.connectAdmin({ members: this.#endpoints, requestTimeoutMs: 60_000 }));
  }

  /** Writes through every member while `leader` leads, and checks that all have every write so far. */
  async writeAndCompare(leader: string, operator: Library): Promise<void> {
    const admin = this.admin(operator);
    for (const group of groups) await admin.group(group).transferLeadership(leader).catch(unlessLeader);
    for (const service of this.#running.values()) await writeService(service, ++this.#rounds);
    const [first, ...others] = await Promise.all([...this.#running.values()].map(readService));
    expect([first?.keys.length, first?.stamps.length]).toEqual([this.#rounds, this.#rounds]);
    expect(others).toEqual([first, first]);
    for (const group of ['default', 'sql'])
      expect(await admin.group(group).checkConsistency(), group).toMatchObject({ verdict: 'agreed' });
  }
}

it('a service with locks, SQL and stamps is upgraded one member at a time, and downgraded', async (context) => {
  const release = await loadPrevious(context);
  const services = new Services(await freePorts(3));
  await Promise.all(ids.map((id) => services.deploy(id, release)));
  await services.writeAndCompare('n3', current);
  for (const [from, to] of [
    [release, current],
    [current, release],
  ] as const) {
    await services.deploy('n1', to);
    await services.writeAndCompare('n1', from);
    await services.deploy('n2', to);
    await services.writeAndCompare('n3', to);
    await services.deploy('n3', to);
    await services.writeAndCompare('n2', from);
  }
});

it('members of both builds bootstrap together, take over a job, and see the drain marks', async (context) => {
  const release = await loadPrevious(context);
  const services = new Services(await freePorts(3));
  const [newer, older] = await Promise.all([
    services.deploy('n1', current),
    services.deploy('n2', release),
    services.deploy('n3', release),
  ]);
  await services.writeAndCompare('n1', release);
  expect(await readService(await services.client(release))).toEqual(await readService(newer));
  await services.writeAndCompare('n2', current);
  expect(await readService(await services.client(current))).toEqual(await readService(older));

  const occurrences: number[] = [];
  for (const instances of [[older], [newer], [older], [older, newer]]) {
    const jobs = instances.map((service) =>
      service.jobs.schedule('report', 500, (run) => occurrences.push(run.scheduledFor.getTime()), {
        catchUpMax: 1000,
      }),
    );
    const count = occurrences.length + 2;
    await vi.waitUntil(() => occurrences.length >= count, patiently);
    await Promise.all(jobs.map((job) => job.stop()));
  }
  expect(occurrences).toEqual(occurrences.map((_, at) => Number(occurrences[0]) + at * 500));

  for (const [id, drains, releases] of [
    ['n1', release, current],
    ['n2', current, release],
  ] as const) {
    await services.admin(drains).hosts.drain(id);
    const { hosts } = services.admin(releases);
    expect((await hosts.list()).hosts.filter(({ drained }) => drained)).toMatchObject([{ id }]);
    expect((await hosts.release(id)).hosts.filter(({ drained }) => drained)).toEqual([]);
  }
});

it('a batch in a transaction keeps its results and its error between the builds', async (context) => {
  const release = await loadPrevious(context);
  const services = new Services(await freePorts(3));
  const insert = (id: number) => ({ sql: 'INSERT INTO batched VALUES (?, random())', args: [id] });
  let count = 0;
  const writeThrough = async ({ sql }: Service): Promise<void> => {
    await sql.execute('CREATE TABLE IF NOT EXISTS batched (id INTEGER PRIMARY KEY, value)');
    const added = Array.from({ length: 20 }, () => ++count);
    const transaction = await sql.transaction();
    const results = await transaction.batch(added.map(insert));
    expect(results.map(({ lastInsertRowid }) => Number(lastInsertRowid))).toEqual(added);
    await expect(transaction.batch([++count, ++count, 1, 0].map(insert))).rejects.toMatchObject({
      extendedCode: 'SQLITE_CONSTRAINT_PRIMARYKEY',
      statementIndex: 2,
    });
    const { rows } = await transaction.execute('SELECT id, value % 1000 FROM batched');
    await transaction.commit();
    expect(rows).toHaveLength(count);
    expect((await sql.execute('SELECT id, value % 1000 FROM batched')).rows).toEqual(rows);
  };

  // All members have one build, so a client of the other has no member of its own to turn to.
  await Promise.all(ids.map((id) => services.deploy(id, release)));
  const newClient = await services.client(current);
  await writeThrough(newClient);
  const endless =
    'INSERT INTO batched SELECT 0, count(*) FROM (WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT 1 FROM n) SELECT i FROM n)';
  const hurried = await services.sqlClient(4000).transaction();
  await expect(hurried.batch([endless, insert(-1)])).rejects.toThrow('ran for longer than 1800 ms');

  const members = [await services.deploy('n1', current), await services.deploy('n2', release)];
  for (const leader of ['n1', 'n2']) {
    await services.admin(current).group('sql').transferLeadership(leader).catch(unlessLeader);
    for (const member of members) await writeThrough(member);
  }
  expect(await services.admin(current).group('sql').checkConsistency()).toMatchObject({ verdict: 'agreed' });

  for (const id of ['n2', 'n3']) await services.deploy(id, current);
  await writeThrough(await services.client(release));
});
