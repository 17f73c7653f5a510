import { mkdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { CommandRefused, RaftNode } from 'kontiki';
import { readMigrations, type SqliteOptions, sqliteStateMachine } from 'kontiki/sqlite';
import { memoryStorage } from 'kontiki/storage';
import { memoryNetwork } from 'kontiki/transport';
import { describe, expect, it, onTestFinished } from 'vitest';
import { connectSqlite } from '../../bench/support/sqlite-driver.ts';
import type { Sqlite } from '../../src/sqlite/adapter/state-machine.ts';
import { temporaryFolder } from '../support/folders.ts';
import { DrivenMachine } from './driven-machine.ts';
import { stamp, stamped } from './stamped-machine.ts';

const FAMILY = `CREATE TABLE lists (id INTEGER PRIMARY KEY); CREATE TABLE todos (list REFERENCES lists ON DELETE CASCADE);
  INSERT INTO lists VALUES (1); INSERT INTO todos VALUES (1);`;
const REBUILD = `CREATE TABLE next (id INTEGER PRIMARY KEY, name); INSERT INTO next (id) SELECT id FROM lists;
  DROP TABLE lists; ALTER TABLE next RENAME TO lists;`;

describe('a command under the second rules', () => {
  it('takes the time and random numbers from its stamp, also in defaults and triggers', async () => {
    const script = `CREATE TABLE a (at DEFAULT CURRENT_TIMESTAMP, id DEFAULT (hex(randomblob(8))), seen);
      CREATE TRIGGER seen AFTER INSERT ON a BEGIN UPDATE a SET seen = strftime('%f', 'now') || unixepoch('subsec') || date(); END;
      INSERT INTO a DEFAULT VALUES; INSERT INTO a DEFAULT VALUES`;
    const [one, other] = [await stamped(script), await stamped(script)];
    const rows = one.rows('SELECT * FROM a');
    expect(rows[0]).toMatchObject({ at: '2030-02-03 04:05:06', seen: '06.7891896321906.7892030-02-03' });
    expect(rows[0]?.id).not.toBe(rows[1]?.id);
    expect(await one.digest()).toBe(await other.digest());
    other.stamp = { ...stamp, seed: 'cd'.repeat(32) };
    expect(one.apply('SELECT random()')).not.toEqual(other.apply('SELECT random()'));
  });

  it.for([
    ["SELECT datetime('now', 'localtime')", /localtime/],
    ["CREATE INDEX i ON t (date(v)); INSERT INTO t (v) VALUES ('now')", /an index/],
    ["CREATE TABLE g (v VARCHAR(9), day AS (date(v))); INSERT INTO g VALUES ('now')", /a generated column/],
    ['BEGIN; INSERT INTO t (v) VALUES (1)', /no COMMIT/],
    ['RELEASE kontiki', /not allowed/],
    ['PRAGMA user_version = 5', /not allowed/],
    ["SELECT * FROM t, 'sqlite_master'", /sqlite_master/],
    ['CREATE TEMP TABLE x (id INTEGER PRIMARY KEY AUTOINCREMENT)', /AUTOINCREMENT/],
    ['CREATE TEMP TABLE t (v); INSERT INTO t (rowid) VALUES (9223372036854775807)', /rowid above/],
    [
      "CREATE TABLE s (id INTEGER PRIMARY KEY AUTOINCREMENT); INSERT INTO sqlite_sequence VALUES ('s', 9223372036854775807)",
      /rowid above/,
    ],
    [
      'CREATE VIRTUAL TABLE f USING fts5 (a); INSERT INTO f (rowid) VALUES (9223372036854775807)',
      /rowid above/,
    ],
    ['CREATE VIRTUAL TABLE f USING fts5 (a); DELETE FROM f_data', /f_data/],
    [
      "CREATE VIRTUAL TABLE f USING fts5 (v, content=t); INSERT INTO f (f, rowid, v) VALUES ('delete', 5, 'x')",
      /malformed/,
    ],
    [
      'CREATE TABLE c (p REFERENCES t DEFERRABLE INITIALLY DEFERRED); INSERT INTO c VALUES (7)',
      /FOREIGN KEY/,
    ],
    [
      'CREATE TABLE c (p REFERENCES t); PRAGMA defer_foreign_keys = ON; INSERT INTO c VALUES (7); PRAGMA defer_foreign_keys = OFF',
      /FOREIGN KEY/,
    ],
    [
      `PRAGMA foreign_keys = OFF; PRAGMA foreign_keys = ON; ${FAMILY} DELETE FROM lists`,
      /missing row of lists/,
    ],
  ] as const)('is refused without affecting its neighbors: %s', async ([sql, message]) => {
    const driven = await stamped();
    const stage = () =>
      driven.persistence.stage?.({
        position: { index: driven.index, term: 1, cluster: 'first' },
        records: new Map(),
      });
    driven.apply("INSERT INTO t (v) VALUES ('before')");
    stage();
    expect(() => driven.apply((db) => db.exec(sql))).toThrow(
      expect.objectContaining({ constructor: CommandRefused, message: expect.stringMatching(message) }),
    );
    stage();
    await driven.exec("INSERT INTO t (v) VALUES ('after')");
    expect(driven.values()).toEqual(['before', 'after']);
  });

  it.for([
    ['', 'INSERT OR ROLLBACK INTO t (v) VALUES (1)'],
    ['CREATE TABLE r (v UNIQUE ON CONFLICT ROLLBACK)', 'INSERT INTO r VALUES (1), (1)'],
    ["CREATE TRIGGER no BEFORE DELETE ON t BEGIN SELECT RAISE(ROLLBACK, 'it''s kept'); END", 'DELETE FROM t'],
  ] as const)('cannot catch a ROLLBACK, which undoes no other command: %s %s', async ([schema, sql]) => {
    const driven = await stamped(schema);
    driven.apply('INSERT INTO t (v) VALUES (1)');
    expect(() =>
      driven.apply((db) => {
        db.exec('INSERT INTO t (v) VALUES (2)');
        expect(() => db.exec(sql)).toThrow(CommandRefused);
      }),
    ).toThrow(CommandRefused);
    await driven.commit();
    expect(driven.values()).toEqual([1]);
  });

  it('loads a dump whose rows precede their parent tables, and enforces keys again afterwards', async () => {
    const driven = await stamped(`PRAGMA foreign_keys=OFF;
      BEGIN TRANSACTION;
      CREATE TABLE IF NOT EXISTS [Album] ([Id] INTEGER PRIMARY KEY AUTOINCREMENT, [Title] NVARCHAR(160), [Artist] REFERENCES [Artist]);
      INSERT INTO Album VALUES(1,replace('a\\nb','\\n',char(10)),1), (2,'sqlite_version',1);
      CREATE TABLE Artist (Id INTEGER PRIMARY KEY); INSERT INTO Artist VALUES(1);
      ANALYZE sqlite_schema; INSERT INTO sqlite_stat1 VALUES('Album',NULL,'2');
      DELETE FROM sqlite_sequence; INSERT INTO sqlite_sequence VALUES('Album',40);
      CREATE VIEW [Album List] AS SELECT * FROM Album;
      COMMIT;`);
    expect(driven.apply('INSERT INTO Album (Artist) VALUES (1) RETURNING Id')).toEqual([{ Id: 41 }]);
    expect(() => driven.apply('INSERT INTO Album (Artist) VALUES (2) RETURNING Id')).toThrow(
      expect.objectContaining({ details: { code: 'SQLITE_CONSTRAINT_FOREIGNKEY', rawCode: 787 } }),
    );
  });

  it('commits the earlier entries with their position when it turns foreign keys off', async () => {
    const driven = await stamped(FAMILY);
    driven.apply('INSERT INTO t (v) VALUES (1)');
    const position = { index: driven.index, term: 1, cluster: 'first' };
    driven.persistence.stage?.({ position, records: new Map() });
    driven.apply((db) =>
      db.exec(`DELETE FROM t; PRAGMA foreign_keys=OFF; ${REBUILD} PRAGMA foreign_keys=ON`),
    );
    const crashed = await DrivenMachine.open({ directory: driven.crashImage() });
    expect([crashed.stored?.position, crashed.values()]).toEqual([position, [1]]);
    await driven.commit();
    expect(driven.rows('SELECT * FROM todos')).toHaveLength(1);
    const late = () =>
      driven.apply((db) => ['DELETE FROM t', 'PRAGMA foreign_keys=OFF'].map((sql) => db.exec(sql)));
    expect(late).toThrow(/must precede/);
  });

  it('can use deferred keys, savepoints, temporary tables, FTS5 and R-tree', async () => {
    const driven = await stamped(`CREATE TABLE c (p REFERENCES t DEFERRABLE INITIALLY DEFERRED);
      INSERT INTO c VALUES (7); CREATE TEMP TABLE ids AS SELECT p FROM c; INSERT INTO t SELECT p, 'kept' FROM ids;
      SAVEPOINT a; DELETE FROM c; ROLLBACK TO a; BEGIN; DELETE FROM c; ROLLBACK;
      CREATE VIRTUAL TABLE f USING fts5 (body); INSERT INTO f VALUES ('a raft of logs');
      CREATE VIRTUAL TABLE r USING rtree (id, low, high); INSERT INTO r VALUES (1, 0, 2)`);
    expect(driven.rows("SELECT p, f.rowid AS hit, r.id FROM c, f('raft'), r WHERE low < 1")).toEqual([
      { p: 7, hit: 1, id: 1 },
    ]);
    expect(() => driven.apply('SELECT * FROM ids')).toThrow(/no such table/);
    await driven.commit();
    const reopened = await DrivenMachine.open({ directory: driven.crashImage() });
    expect(await reopened.digest()).toBe(await driven.digest());
    await driven.exec("UPDATE f SET body = 'a boat of logs'");
    expect(await reopened.digest()).not.toBe(await driven.digest());
  });

  it('gets exact names, whole text and rows as arrays', async () => {
    const driven = await stamped();
    driven.apply((db) => {
      expect(db.prepare('SELECT :a, :b').get({ a: 1, b: 'x\0y' })).toEqual({ ':a': 1, ':b': 'x\0y' });
      const insert = db.prepare('INSERT INTO t (v) VALUES (?) RETURNING id, *, v || 1 AS v');
      expect(insert.raw().all('a\0b')).toEqual([[1, 1, 'a\0b', 'a\0b1']]);
      expect(insert.columns().map(({ name }) => name)).toEqual(['id', 'id', 'v', 'v']);
      expect([insert.reader, db.prepare('DELETE FROM t').reader]).toEqual([true, false]);
    });
  });

  it('finds a corrupt page of a full-text index in the digest, before a snapshot copies it', async () => {
    const driven = await stamped("CREATE VIRTUAL TABLE f USING fts5 (body); INSERT INTO f VALUES ('a raft')");
    const page = Number(driven.rows("SELECT rootpage FROM sqlite_schema WHERE name = 'f_idx'")[0]?.rootpage);
    await driven.persistence.close();
    const path = join(driven.directory, 'state.db');
    writeFileSync(path, readFileSync(path).fill(0xff, (page - 1) * 4096, page * 4096));
    const reopened = await DrivenMachine.open({ directory: driven.directory });
    await expect(reopened.digest()).rejects.toThrow('malformed');
  });

  it('frees space with VACUUM without changing the digest, and snapshots keep no deleted text', async () => {
    const driven =
      await stamped(`CREATE TABLE big (v); WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 500)
      INSERT INTO big SELECT printf('secret%.2000c', '.') FROM n; INSERT INTO big VALUES ('kept')`);
    await driven.exec("DELETE FROM big WHERE v <> 'kept'");
    const chunks: Uint8Array[] = [];
    for await (const chunk of driven.machine.snapshot()) chunks.push(chunk);
    expect(['secret', 'kept'].map((text) => Buffer.concat(chunks).includes(text))).toEqual([false, true]);
    const digest = await driven.digest();
    await driven.exec('VACUUM');
    expect(statSync(join(driven.directory, 'state.db')).size).toBeLessThan(100_000);
    expect(await driven.digest()).toBe(digest);
  });

  it('leaves the rowid of a table with 2,000 columns in the digest', async () => {
    const driven = await stamped(
      `CREATE TABLE wide (${Array.from({ length: 2000 }, (_, at) => `c${at}`)}); INSERT INTO wide (c0) VALUES ('a')`,
    );
    const digest = await driven.digest();
    await driven.exec('UPDATE wide SET rowid = 2');
    expect(await driven.digest()).not.toBe(digest);
  });

  it('repeats a speculation exactly, which is rolled back before it', async () => {
    const driven = await stamped();
    const sql = 'INSERT INTO t (v) VALUES (random()) RETURNING *';
    const speculation = (driven.machine as Sqlite<never, never, never, never>).speculate();
    const rows = speculation.run(stamp, (db) => db.prepare(sql).all());
    expect(speculation.read((db) => db.prepare('SELECT * FROM t').all())).toEqual(rows);
    speculation.finish();
    expect(driven.apply(sql)).toEqual(rows);
    expect(speculation.isOpen).toBe(false);
  });
});

describe('a cluster', () => {
  type Options = Partial<SqliteOptions<string, void, string, unknown>>;
  function cluster(ids: string[]) {
    const [network, folder] = [memoryNetwork(), temporaryFolder()];
    const storages = new Map(ids.map((id) => [id, memoryStorage()]));
    return async (id: string, options: Options) => {
      const node = await RaftNode.open({
        id,
        bootstrap: { members: ids.map((one) => ({ id: one, address: one })) },
        storage: storages.get(id) ?? memoryStorage(),
        transport: network.transport(id),
        forwardProposals: true,
        raft: { electionTimeoutMinMs: 150, electionTimeoutMaxMs: 300, heartbeatIntervalMs: 30 },
        stateMachine: sqliteStateMachine<string, void, string, unknown>({
          directory: join(folder, id),
          connect: connectSqlite,
          apply: (db, sql) => db.exec(sql),
          query: (db, sql) => db.prepare(sql).all(),
          ...options,
        }),
      });
      onTestFinished(() => node.close());
      return node;
    };
  }

  it('runs initial steps that need the second rules alike, whatever versionMin each member has', async () => {
    const open = cluster(['a', 'b']);
    const migrations = [FAMILY, `${REBUILD} UPDATE lists SET name = random() || datetime('subsec')`];
    const nodes = await Promise.all(
      [1, 2].map((versionMin, at) => open('ab'[at] ?? '', { migrations, versionMin, startAtLatest: true })),
    );
    await Promise.all(nodes.map((node) => node.waitForLeader()));
    await nodes[0]?.propose('INSERT INTO todos VALUES (1)');
    const [first, second] = await Promise.all(
      nodes.map((node) => node.read('SELECT name FROM lists, todos')),
    );
    expect(first).toHaveLength(2);
    expect(second).toEqual(first);
    expect(JSON.stringify(first)).not.toContain('1970-01-01');
  });

  it('keeps the first rules once it has commands, until its operator switches', async () => {
    const open = cluster(['a']);
    const migrations = ['CREATE TABLE t (at DEFAULT CURRENT_TIMESTAMP)'];
    const old = await open('a', { migrations, rules: 1 });
    await old.waitForLeader();
    await old.propose('INSERT INTO t VALUES (1)');
    await expect(old.activateVersion(1, { stamps: true })).rejects.toThrow(/a does not support stamps/);
    await old.close();
    const node = await open('a', { migrations });
    await node.waitForLeader();
    await expect(node.propose('INSERT INTO t DEFAULT VALUES')).rejects.toThrow(/differs between replicas/);
    await node.activateVersion(1, { stamps: true });
    await node.propose('INSERT INTO t DEFAULT VALUES');
    expect(await node.read('SELECT * FROM t')).toHaveLength(2);
  });

  it('starts with the first rules if a member lacks the second', async () => {
    const open = cluster(['a', 'b']);
    const nodes = await Promise.all([open('a', {}), open('b', { rules: 1 })]);
    await nodes[0].waitForLeader();
    await expect(nodes[0].propose('SELECT random()')).rejects.toThrow(/differs between replicas/);
  });

  it('starts with a schema that needs FTS5', async () => {
    const node = await cluster(['a'])('a', {
      migrations: ["CREATE VIRTUAL TABLE f USING fts5 (a); INSERT INTO f VALUES (date('now'))"],
    });
    await node.waitForLeader();
    await node.propose("INSERT INTO f VALUES ('x')");
    expect(await node.read("SELECT count(*) AS count FROM f WHERE a <> '1970-01-01'")).toEqual([
      { count: 2 },
    ]);
  });
});

it('migrations are read in the order of their names, or of the journal of drizzle-kit', () => {
  const folder = temporaryFolder();
  for (const name of ['10_b', 'meta']) mkdirSync(join(folder, name));
  for (const name of ['10_b/migration', '9_a', '9_a.down']) writeFileSync(join(folder, `${name}.sql`), name);
  expect(readMigrations(folder)).toEqual(['9_a', '10_b/migration']);
  writeFileSync(join(folder, 'meta/_journal.json'), '{"entries":[{"tag":"9_a"}]}');
  expect(readMigrations(folder)).toEqual(['9_a']);
});

it('the first rules refuse a temporary trigger with the message that they always had', async () => {
  const driven = await DrivenMachine.open();
  const trigger = 'CREATE TEMP TRIGGER g AFTER INSERT ON t BEGIN SELECT 1; END';
  expect(() => driven.apply(trigger)).toThrow('prepare() takes exactly one SQL statement');
});
