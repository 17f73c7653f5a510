import { createHook } from 'node:async_hooks';
import { writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { CommandRefused } from 'kontiki';
import { describe, expect, it } from 'vitest';
import { sqliteDriverName } from '../../../bench/support/sqlite-driver.ts';
import { spawnInThread } from '../../../src/platform/processes.ts';
import { QueryPool } from '../../../src/sqlite/database/queries/query-pool.ts';
import { ManualClock } from '../../node/manual-clock.ts';
import { temporaryFolder } from '../../support/folders.ts';
import { stillHeld } from '../../support/garbage.ts';
import { electedAmong } from '../../support/replicas.ts';
import { until } from '../../support/waiting.ts';
import { sqlCluster, valuesOf } from './sql-cluster.ts';

const migrations = ['CREATE TABLE t (id INTEGER PRIMARY KEY, v UNIQUE)'];
const ENDLESS = 'WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n) SELECT count(*) FROM n';

describe('SqlClient', () => {
  it('refuses malformed commands without stopping, and has more writes in flight than one session allows', async () => {
    const { first, client } = await sqlCluster({ migrations });
    await first.waitForLeader();
    for (const command of [
      null,
      ['write'],
      ['write', null, [[1]]],
      ['commit', 'x', [null]],
      ['write', null, [['SELECT ?', [{}]]]],
    ])
      await expect(first.propose(command as never)).rejects.toThrow(CommandRefused);
    const db = client();
    const results = await Promise.all(
      Array.from({ length: 300 }, () => db.batch(['INSERT INTO t (v) VALUES (random())'])),
    );
    expect(new Set(results.map(([result]) => result?.lastInsertRowid)).size).toBe(300);
  });

  it('sends concurrent writes in one command, in which each has its own outcome and random values', async () => {
    const { first, client } = await sqlCluster({ migrations });
    const db = client();
    await db.execute('DELETE FROM t');
    const before = first.status().commitIndex;
    const bytes = new Uint8Array(1);
    const writes = Array.from({ length: 40 }, (_, at) => {
      bytes[0] = at;
      const sql = 'INSERT OR FAIL INTO t (v) VALUES (random()), (?) RETURNING hex(v) AS v';
      return db.execute(sql, [at % 10 === 9 ? Uint8Array.of(0) : bytes]).then(
        ({ rows }) => rows[1]?.v,
        ({ code }) => code,
      );
    });
    const hex = (at: number) => at.toString(16).toUpperCase().padStart(2, '0');
    expect(await Promise.all(writes)).toEqual(
      writes.map((_, at) => (at % 10 === 9 ? 'SQLITE_CONSTRAINT' : hex(at))),
    );
    expect(first.status().commitIndex - before).toBeLessThan(10);
    expect(await valuesOf(db, 'SELECT count(*) FROM t')).toEqual([[72]]);
  });

  it('stops an endless query at its time limit, and writes meanwhile without an election', async () => {
    const { nodes, client } = await sqlCluster({ size: 3, migrations, queryTimeoutMs: 1000 });
    const db = client('remote');
    await db.execute('SELECT 1');
    const leader = await electedAmong(nodes);
    const { term } = leader.status();
    let isRunning = true;
    const endless = db.execute(ENDLESS).catch((error) => {
      isRunning = false;
      return error;
    });
    for (let n = 0; n < 5; n += 1) await db.execute('INSERT INTO t (v) VALUES (?)', [n]);
    expect(isRunning).toBe(true);
    expect(await endless).toMatchObject({
      code: 'SQLITE_INTERRUPT',
      message: expect.stringContaining('1000 ms'),
    });
    expect(await valuesOf(db, 'SELECT count(*) FROM t')).toEqual([[5]]);
    expect(leader.status()).toMatchObject({ role: 'leader', term });
  });
});

describe('query processes', () => {
  it('leave no promise in the pool once they have ended', async () => {
    const pool = new QueryPool({
      driver: '',
      path: '',
      limits: { timeMs: 1, memoryBytes: 1 },
      processesMax: 1,
      clock: new ManualClock(),
      spawn: spawnInThread(() => {}),
    });
    const created = new Map<string, WeakRef<object>>();
    const hook = createHook({
      init: (id, _type, _trigger, promise) => created.set(`${id}`, new WeakRef(promise)),
    });
    hook.enable();
    void pool.run([], false, undefined);
    hook.disable();
    await pool.stop();
    expect(created.size).toBeGreaterThan(0);
    expect(await stillHeld(created, 0)).toEqual([]);
    // This use keeps the pool itself alive during the collection.
    await pool.stop();
  });

  it('keep answering although their driver writes to the output, and their group is signalled', async () => {
    const driver = join(temporaryFolder(), 'driver.cjs');
    const real = createRequire(import.meta.url).resolve(sqliteDriverName);
    writeFileSync(
      driver,
      `const loaded = require(${JSON.stringify(real)});
      const report = () => process.argv[1].endsWith('query-process.js') && console.log('a line');
      report();
      exports.connect = (path) => {
        const connection = new (loaded.DatabaseSync ?? loaded)(path);
        connection.function('pid', () => (report(), process.pid));
        return connection;
      };`,
    );
    const db = (await sqlCluster({ driver })).client();
    const [[pid]] = (await valuesOf(db, 'SELECT pid()')) as [[number]];
    if (process.platform !== 'win32') for (const signal of ['SIGINT', 'SIGTERM']) process.kill(pid, signal);
    expect(await valuesOf(db, 'SELECT 2, pid()')).toEqual([[2, pid]]);
  });

  it('serve a transaction while endless queries take them all', async () => {
    const { client } = await sqlCluster({ migrations, queryProcessesMax: 1, queryTimeoutMs: 60_000 });
    const db = client();
    await db.execute('SELECT 1');
    let ended = 0;
    for (const sql of [ENDLESS, 'SELECT 1'])
      void Promise.allSettled([db.execute(sql)]).then(() => (ended += 1));
    const tx = await db.transaction();
    expect(await valuesOf(tx, 'SELECT count(*) FROM t')).toEqual([[0]]);
    await tx.execute('INSERT INTO t VALUES (1, 1)');
    await tx.commit();
    expect(ended).toBe(0);
  });

  it('run the pragmas that read, and keep a script of queries out of the log', async () => {
    const { first, client } = await sqlCluster({ migrations });
    const db = client();
    expect(await valuesOf(db, 'PRAGMA integrity_check;')).toEqual([['ok']]);
    expect((await db.execute('pragma table_list')).rows.map(({ name }) => name)).toContain('t');
    const { commitIndex } = first.status();
    await db.executeMultiple('SELECT 1; SELECT 2');
    expect(first.status().commitIndex).toBe(commitIndex);
    await db.execute('PRAGMA optimize');
    await db.executeMultiple('SELECT 1; INSERT INTO t VALUES (1, 1)');
    expect(await valuesOf(db, 'SELECT v FROM t')).toEqual([[1]]);
  });
});

describe('interactive transactions', () => {
  it('take few places in the replicated queue, however many callers wait', async () => {
    const { client } = await sqlCluster({ migrations });
    const db = client(0, { busyTimeoutMs: 60_000 });
    const holder = await client().transaction();
    const waiting = Array.from({ length: 30 }, async () => {
      const tx = await db.transaction();
      await tx.execute('INSERT INTO t (v) VALUES (random())');
      await tx.commit();
    });
    const hasty = client(0, { busyTimeoutMs: 20 });
    const refused = await Promise.allSettled(Array.from({ length: 30 }, () => hasty.transaction()));
    expect(refused).toMatchObject(refused.map(() => ({ reason: { code: 'SQLITE_BUSY' } })));
    const [[places]] = (await valuesOf(db, 'SELECT json_array_length(queue) FROM kontiki_lock')) as [
      [number],
    ];
    expect(places).toBeLessThanOrEqual(1 + 8 + 8);
    await holder.rollback();
    await Promise.all(waiting);
    await (await hasty.transaction()).rollback();
    expect(await valuesOf(db, 'SELECT count(*) FROM t')).toEqual([[30]]);
  });

  it('make other writes fail at the busy timeout, and end when they are idle', async () => {
    const { client } = await sqlCluster({ migrations });
    const [db, tx] = [client(0, { busyTimeoutMs: 20 }), await client().transaction()];
    await tx.execute('INSERT INTO t VALUES (1, 1)');
    await expect(db.execute('INSERT INTO t VALUES (2, 2)')).rejects.toMatchObject({ code: 'SQLITE_BUSY' });
    await tx.rollback();
    const idle = await client(0, { idleTimeoutMs: 20 }).transaction();
    await until(() => idle.closed);
    await expect(idle.commit()).rejects.toMatchObject({ code: 'TRANSACTION_CLOSED' });
    expect(await client().execute('DELETE FROM t')).toMatchObject({ rowsAffected: 0 });
  });
});

it('a commit without writes ends the transaction, and the client forgets it', async () => {
  const db = (await sqlCluster({ migrations })).client();
  const ended = await db.transaction().then(async (transaction) => {
    await transaction.commit();
    expect(transaction.closed).toBe(true);
    return new WeakRef(transaction);
  });
  await db.execute('INSERT INTO t (v) VALUES (1)');
  expect(await stillHeld(new Map([['transaction', ended]]), 0)).toEqual([]);
});

it('a closed client refuses every call until it reconnects', async () => {
  const db = (await sqlCluster({ migrations })).client();
  const write = 'INSERT INTO t (v) VALUES (1)';
  db.close();
  const calls = [
    db.execute(write),
    db.batch(['SELECT 1']),
    db.executeMultiple(write),
    db.migrate([write]),
    db.transaction(),
  ];
  await Promise.all(calls.map((call) => expect(call).rejects.toMatchObject({ code: 'CLIENT_CLOSED' })));
  db.reconnect();
  expect(await valuesOf(db, 'SELECT v FROM t')).toEqual([]);
});

it('a transaction that gets the lock after its client was closed gives it back', async () => {
  const { client } = await sqlCluster({ migrations });
  const db = client('remote');
  const beginning = db.transaction();
  db.close();
  expect((await beginning).closed).toBe(true);
  expect((await client().execute('INSERT INTO t (v) VALUES (1)')).rowsAffected).toBe(1);
});
