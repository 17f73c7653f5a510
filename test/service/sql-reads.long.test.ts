import { connect } from 'kontiki/client';
import { expect, it, onTestFinished } from 'vitest';
import { sqliteDriverName as driver } from '../../bench/support/sqlite-driver.ts';
import { SECRET } from '../transport/secrets.ts';
import { started } from './support.ts';

const COUNT_TO =
  'WITH n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < ?) SELECT max(i) AS i FROM n';
const migrations = ['CREATE TABLE t (id INTEGER PRIMARY KEY, v)'];

it.each(['linearizable', 'local'])(
  'an endless %s query neither fails nor holds up those that it was sent with',
  async (consistency) => {
    const { sql } = await started({
      sql: { driver, queryTimeoutMs: 600_000, client: { consistency, timeoutMs: 600_000 } },
    });
    const countTo = (...args) =>
      sql.execute(COUNT_TO, args).then(
        ({ rows }) => rows[0].i,
        ({ code }) => code,
      );
    for (let round = 0; round < 100; round += 1) await countTo(1);
    expect(await Promise.all([countTo(1), countTo(2), countTo(), countTo(3)])).toEqual([
      1,
      2,
      'SQLITE_ERROR',
      3,
    ]);
    const [first, second, endless, last] = [1, 2, 1e15, 3].map((limit) => countTo(limit));
    expect(await Promise.race([endless, Promise.all([first, second, last])])).toEqual([1, 2, 3]);
  },
);

it('local queries see their own writes and new columns, although many bypass the replica', async () => {
  const service = await started({ sql: { driver, migrations, client: { consistency: 'local' } } });
  const { sql } = service;
  const read = async () => ({ ...(await sql.execute('SELECT * FROM t')).rows[0] });
  for (let v = 0; v < 50; v += 1) {
    await sql.execute('REPLACE INTO t VALUES (1, ?)', [v]);
    for (let again = 0; again < 20; again += 1) expect(await read()).toEqual({ id: 1, v });
  }
  await sql.execute('ALTER TABLE t ADD COLUMN w DEFAULT 2');
  for (let again = 0; again < 20; again += 1) expect(await read()).toEqual({ id: 1, v: 49, w: 2 });
  const served = async () =>
    (await service.metrics.nodes()).find(({ group }) => group === 'sql').metrics().raft_reads_total;
  const bypasses = async () => {
    const before = await served();
    for (let again = 0; again < 20; again += 1) await read();
    return (await served()) < before + 20;
  };
  if (process.platform === 'linux') await expect.poll(bypasses, { timeout: 60_000 }).toBe(true);
});

it('the statements of shared transactions bypass the replica, and an endless one fails alone', async () => {
  const service = await started({
    sql: { driver, migrations, writeTimeoutMs: 1000, client: { sharedCommits: true, busyTimeoutMs: 60_000 } },
  });
  const { sql } = service;
  const append = async (limit = 1) => {
    const tx = await sql.transaction();
    try {
      for (const each of [1, 1, limit]) await tx.execute(`INSERT INTO t (v) ${COUNT_TO}`, [each]);
      await tx.commit();
    } finally {
      tx.close();
    }
  };
  const served = async () =>
    (await service.metrics.nodes()).find(({ group }) => group === 'sql').metrics().raft_reads_total;
  const bypasses = async () => {
    const before = await served();
    await Promise.all(Array.from({ length: 10 }, () => append()));
    return (await served()) < before + 20;
  };
  if (process.platform === 'linux') await expect.poll(bypasses, { timeout: 60_000 }).toBe(true);
  await sql.execute('DELETE FROM t');
  const outcomes = await Promise.allSettled([append(), append(1e15), append()]);
  expect(outcomes.map(({ reason }) => reason?.code)).toEqual([undefined, 'SQLITE_INTERRUPT', undefined]);
  expect((await sql.execute('SELECT count(*) AS n FROM t')).rows[0].n).toBe(6);
});

it('a remote client gets no address of a child process', async () => {
  const { sql, id, address } = await started({ sql: { driver, migrations }, secret: SECRET });
  const remote = connect({ members: [{ id, address }], secret: SECRET, group: 'sql' });
  onTestFinished(() => remote.close());
  await sql.execute('SELECT 1');
  for (const query of [['direct'], ['direct', 'writer']])
    await expect(remote.read(query)).rejects.toThrow('not one of sqlDatabase');
});
