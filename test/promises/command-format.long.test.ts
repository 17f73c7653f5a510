import { join } from 'node:path';
import type { Service } from 'kontiki/service';
import { expect, it } from 'vitest';
import { sqliteDriverName as driver } from '../../bench/support/sqlite-driver.ts';
import { endpointsOf } from '../service/support.ts';
import { kontiki } from '../support/cli.ts';
import { temporaryFolder } from '../support/folders.ts';
import { closedLater, current, release0_4_0, type ServiceLibrary } from './0.3.0-workloads.ts';

const COUNT = 'INSERT INTO t SELECT count(*) FROM t';
const TYPO = 'INSERT INTO t VALUES (slug(1))';

/** Makes five inserts, and returns the errors of writes that the leader refuses. */
async function work({ sql }: Service): Promise<unknown[]> {
  const transact = async () => {
    const tx = await sql.transaction();
    await expect(tx.execute(TYPO)).rejects.toThrow('no such function');
    await tx.execute(COUNT);
    await tx.commit();
  };
  await Promise.all([transact(), transact(), transact(), sql.execute(COUNT), sql.execute(COUNT)]);
  const refused = [
    sql.batch([COUNT, TYPO]),
    sql.execute(TYPO),
    sql.execute(TYPO),
    sql.executeMultiple(`${COUNT};\n${TYPO}`),
    sql.batch([`${COUNT} RETURNING zeroblob(17000000)`]),
  ];
  return (await Promise.allSettled(refused))
    .map((outcome) => Object(outcome).reason)
    .map((reason) => ({ ...reason, message: reason.message }));
}

it('format 3 waits for the last member of 0.4.0, whose clients keep their errors', async (context) => {
  const release = await release0_4_0(context);
  const [folder, endpoints] = [temporaryFolder(), await endpointsOf('n1', 'n2')];
  const start = async (library: ServiceLibrary, id?: string): Promise<Service> => {
    const client = { busyTimeoutMs: 60_000, ...(library === current && { sharedCommits: true }) };
    const own = id === undefined ? { role: 'client' as const } : { id, directory: join(folder, id) };
    const sql = { driver, migrations: ['CREATE TABLE t (v UNIQUE)'], client };
    const node = {
      requestTimeoutMs: 60_000,
      raft: { electionTimeoutMinMs: 1500, electionTimeoutMaxMs: 3000 },
    };
    return closedLater(await library.start({ ...own, endpoints, sql, node }));
  };
  const upgrade = () =>
    kontiki('upgrade', '--command-format', '3', '--endpoints', endpoints.join(), '--timeout', '60s');
  const [newer, older] = await Promise.all([start(current, 'n1'), start(release, 'n2')]);
  const oldClient = await start(release);
  const errors = await work(oldClient);
  expect(await work(newer)).toEqual(errors);
  expect((await upgrade()).err).toMatch(/n2 does not support format 3|n2, runs a release/);

  await older.close();
  const upgraded = await start(current, 'n2');
  expect((await upgrade()).out).toContain('Command format 3 is active');
  expect(await Promise.all([work(oldClient), work(newer)])).toEqual([errors, errors]);
  expect((await oldClient.sql.execute('SELECT count(*) FROM t')).rows[0]?.[0]).toBe(20);
  await upgraded.close();
  await expect(start(release, 'n2')).rejects.toThrow(/format/);
});
