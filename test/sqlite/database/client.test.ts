import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { SqlClient } from 'kontiki/sqlite';
import { describe, expect, it } from 'vitest';
import { ClusterLink } from '../../../src/sqlite/database/client/cluster-link.ts';
import { WriteLock } from '../../../src/sqlite/database/commands/write-lock.ts';
import { loadDriver } from '../../../src/sqlite/database/driver-module.ts';
import { LEASE_MS } from '../../../src/sqlite/database/protocol/protocol.ts';
import { temporaryFolder } from '../../support/folders.ts';
import { electedAmong } from '../../support/replicas.ts';
import { VirtualCluster } from '../../support/virtual-cluster.ts';
import { sqlCluster, valuesOf } from './sql-cluster.ts';

const migrations = ['CREATE TABLE t (id INTEGER PRIMARY KEY, v UNIQUE)'];

describe('SqlClient', () => {
  it('refuses an invalid option by its name, and an argument that is no cluster', () => {
    const invalid = {
      intMode: 'int',
      consistency: 'any',
      busyTimeoutMs: 0,
      idleTimeoutMs: 2 ** 30,
      timeoutMs: 1.5,
      platform: 1,
      timeout: 1,
    };
    for (const [name, value] of Object.entries(invalid))
      expect(() => new SqlClient({ propose() {} } as never, { [name]: value })).toThrow(`${name}: `);
    expect(() => new SqlClient({} as never)).toThrow('expected a RaftNode');
  });

  it('does not give up a command in flight when the next one cannot be encoded', () =>
    VirtualCluster.play(async (cluster) => {
      const { leader } = await cluster.bootstrap(['a', 'b']);
      const session = await leader.session();
      const link = new ClusterLink({ session: async () => session } as never, cluster.clock, undefined);
      await link.propose(1 as never);
      const inFlight = link.propose(2 as never);
      await expect(link.propose(Symbol() as never)).rejects.toThrow();
      expect(session.unanswered).toEqual([2]);
      await inFlight;
      await cluster.close();
    }));

  it.each([0, 'remote'] as const)('returns rows, counts and error codes as libSQL does (%s)', async (on) => {
    const { client } = await sqlCluster({ migrations });
    const db = client(on);
    const values = ['\uFEFFtext', 1.5, 7, new Uint8Array([1, 2]).buffer, null];
    for (const [at, value] of values.entries())
      expect(await db.execute('INSERT INTO t (v) VALUES (?)', [value])).toMatchObject({
        rowsAffected: 1,
        lastInsertRowid: BigInt(at + 1),
      });
    expect((await valuesOf(db, 'SELECT v FROM t ORDER BY id')).flat()).toEqual(values);
    const joined = await db.execute({
      sql: 'SELECT a.id, b.id FROM t a, t b WHERE a.id = :a AND b.id = 2',
      args: { ':a': 1 },
    });
    expect(joined.toJSON()).toMatchObject({
      columns: ['id', 'id'],
      columnTypes: ['INTEGER', 'INTEGER'],
      rows: [[1, 2]],
    });
    expect({ ...joined.rows[0] }).toEqual({ id: 1 });
    await expect(
      db.batch(['DELETE FROM t WHERE id = 1', ['INSERT INTO t (v) VALUES (?)', [7]]]),
    ).rejects.toMatchObject({
      code: 'SQLITE_CONSTRAINT',
      extendedCode: 'SQLITE_CONSTRAINT_UNIQUE',
      rawCode: 2067,
      statementIndex: 1,
    });
    await expect(db.execute('SELECT * FROM missing')).rejects.toMatchObject({
      code: 'SQLITE_ERROR',
      rawCode: 1,
    });
    await expect(db.batch(['DELETE FROM t'], 'read')).rejects.toMatchObject({ code: 'SQLITE_READONLY' });
    for (const sql of ['BEGIN', 'SAVEPOINT a', 'PRAGMA foreign_keys = OFF'])
      await expect(db.execute(sql)).rejects.toMatchObject({ code: 'SQLITE_MISUSE' });
    await expect(db.execute('SELECT 1 << 60')).rejects.toThrow(RangeError);
    await db.execute('ALTER TABLE t ADD w DEFAULT 1.0');
    expect(await valuesOf(client(on, { intMode: 'bigint' }), 'SELECT * FROM t WHERE id = 3')).toEqual([
      [3n, 7n, 1],
    ]);
    expect(await db.execute('DELETE FROM t RETURNING id')).toMatchObject({ rowsAffected: 5 });
  });
});

it.each([
  [
    'has no native code',
    'module.exports = class { constructor() { throw new Error("no bindings"); } }',
    'no bindings',
  ],
  ['is some other module', 'exports.other = 1', 'it exports no connect(path)'],
])('refuses a driver that %s', (_, source, cause) => {
  const driver = join(temporaryFolder(), 'driver.cjs');
  writeFileSync(driver, source);
  expect(() => loadDriver(driver)).toThrow(`driver: cannot load ${driver}: ${cause}`);
});

describe('interactive transactions', () => {
  it('commit what they have seen, across bounced writes, savepoints, failures and a change of leader', async () => {
    const { nodes, client } = await sqlCluster({
      size: 3,
      migrations: [...migrations, 'ALTER TABLE t ADD at'],
    });
    const tx = await client('remote').transaction();
    const insert = "INSERT INTO t (v, at) VALUES (hex(randomblob(8)), strftime('%f'))";
    await tx.execute(insert);
    const waiting = client(1).execute("INSERT INTO t (v) VALUES ('outside')");
    await tx.executeMultiple(`SELECT randomblob(4); SAVEPOINT a; ${insert}; ROLLBACK TO a; ${insert}`);
    await expect(tx.execute('INSERT INTO t (id) VALUES (9), (1)')).rejects.toMatchObject({
      code: 'SQLITE_CONSTRAINT',
    });
    expect(await valuesOf(client(2), 'SELECT * FROM t')).toEqual([]);
    await (await electedAmong(nodes)).transferLeadership();
    await tx.execute(insert);
    const seen = await valuesOf(tx, 'SELECT * FROM t');
    await tx.commit();
    expect((await waiting).lastInsertRowid).toBe(4n);
    expect(await valuesOf(client(2), 'SELECT * FROM t WHERE id < 4')).toEqual(seen);
    expect(await nodes[0]?.checkConsistency()).toMatchObject({ verdict: 'agreed' });
  });

  it('serialize read-then-write callers on every member', async () => {
    const { client } = await sqlCluster({
      size: 3,
      migrations: [...migrations, 'INSERT INTO t VALUES (1, 0)'],
    });
    const increment = async (on: number): Promise<void> => {
      const tx = await client(on % 3, { busyTimeoutMs: 60_000 }).transaction();
      await tx.execute('UPDATE t SET id = 1');
      const { rows } = await tx.execute('SELECT v FROM t');
      await tx.execute('UPDATE t SET v = ?', [Number(rows[0]?.v) + 1]);
      await tx.commit();
    };
    await Promise.all(Array.from({ length: 9 }, (_, at) => increment(at)));
    expect(await valuesOf(client(), 'SELECT v FROM t')).toEqual([[9]]);
  });

  it('keep the lock across a restart, and cannot commit once they have lost it', async () => {
    const { nodes, client, restart } = await sqlCluster({ migrations });
    const tx = await client('remote').transaction();
    await tx.execute('INSERT INTO t VALUES (1, 1)');
    await restart(0, { migrations: [...migrations, 'INSERT INTO t VALUES (2, 2)'] });
    await tx.execute('INSERT INTO t VALUES (3, 3)');
    await (await electedAmong(nodes)).activateVersion(2);
    await expect(tx.commit()).rejects.toMatchObject({ extendedCode: 'SQLITE_BUSY_SNAPSHOT' });
    await tx.rollback();
    expect(await client().execute('DELETE FROM t')).toMatchObject({ rowsAffected: 1 });
  });

  it.each([1, -1])('lose the lock for good when the time moves past their lease (direction %i)', (sign) => {
    const at = (time: number) => ({ time: sign * time, seed: String(time) });
    const lock = new WriteLock();
    for (const ticket of ['a', 'b']) lock.join(ticket, true, at(0));
    lock.renew('b', at(LEASE_MS));
    expect([lock.isGranted('a'), lock.isGranted('b')]).toEqual([true, false]);
    for (const ticket of ['b', 'a']) lock.renew(ticket, at(LEASE_MS + 1));
    lock.grant(at(LEASE_MS + 1));
    const stored = new WriteLock(lock.takeChange());
    expect([stored.isGranted('a'), stored.stampOf('a'), stored.stampOf('b')]).toEqual([
      null,
      undefined,
      at(LEASE_MS + 1),
    ]);
  });
});
