import { CommandRefused, hooks } from 'kontiki';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { connectSqlite } from '../../bench/support/sqlite-driver.ts';
import type { Sqlite } from '../../src/sqlite/adapter/state-machine.ts';
import { WalDatabase } from '../../src/sqlite/files/wal-database.ts';
import { DrivenMachine } from './driven-machine.ts';
import { stamp, stamped } from './stamped-machine.ts';

const SEARCH = `CREATE VIRTUAL TABLE f USING fts5 (v, content=t, content_rowid=id);
  INSERT INTO t VALUES (1, 'a b'), (2, 'a c c c'); INSERT INTO f (f) VALUES ('rebuild');`;
const COUNTS = 'SELECT changes() AS changes, last_insert_rowid() AS id';
const SEQUENCE = 'SELECT rowid, * FROM sqlite_sequence';

const refusal = (code: string) =>
  expect.objectContaining({ constructor: CommandRefused, details: expect.objectContaining({ code }) });

/** Applies a command as one that is not the last of its batch. */
function stage(driven: DrivenMachine, sql: string): void {
  driven.apply((db) => db.exec(sql));
  driven.persistence.stage?.({
    position: { index: driven.index, term: 1, cluster: 'first' },
    records: new Map(),
  });
}

describe('a mistake under the second rules does not stop the replica', () => {
  it('in reads of an FTS5 index that does not match its content', async () => {
    const driven = await stamped(`${SEARCH} CREATE VIEW best AS SELECT rowid FROM f('a') ORDER BY rank;
      INSERT INTO f (f, rowid, v) VALUES ('delete', 1, 'a b'), ('delete', 7, 'x y')`);
    const corrupt = refusal('SQLITE_CORRUPT_VTAB');
    for (const sql of [
      "SELECT bm25(f) FROM f('a')",
      "SELECT rowid FROM f('a') ORDER BY rank",
      "SELECT * FROM (SELECT rowid FROM f('a') ORDER BY f.rank DESC LIMIT 5)",
    ]) {
      expect(() => driven.rows(sql), sql).toThrow(corrupt);
      expect(() => driven.apply(sql), sql).toThrow(corrupt);
      await driven.commit();
    }
    expect(() => driven.rows('SELECT * FROM best')).toThrow(corrupt);
    const speculation = (driven.machine as Sqlite<never, never, never, never>).speculate();
    expect(() => speculation.read((db) => db.prepare('SELECT * FROM best').all())).toThrow(corrupt);
    // With `node:sqlite`, the transaction can no longer write, so it must have ended.
    if (speculation.isOpen) speculation.run(stamp, (db) => db.exec('DELETE FROM t'));
    await driven.exec(
      "CREATE TRIGGER g AFTER DELETE ON t BEGIN UPDATE t SET v = (SELECT rowid FROM f('a') ORDER BY rank); END",
    );
    for (const sql of [
      'SELECT * FROM best',
      "SELECT rank AS score FROM f('a') ORDER BY score",
      'DELETE FROM t',
    ])
      expect(() => driven.apply(sql), sql).toThrow(/write ORDER BY bm25/);
    await driven.exec("INSERT INTO f (f) VALUES ('rebuild')");
    const ranked = "SELECT rowid FROM f('a') ORDER BY rank DESC";
    expect([driven.rows(ranked), driven.apply(ranked)]).toEqual(Array(2).fill([{ rowid: 2 }, { rowid: 1 }]));
  });

  it('in a statement that writes an R-tree while it reads it', async () => {
    const driven = await stamped(
      'CREATE VIRTUAL TABLE r USING rtree (id, low, high); INSERT INTO r VALUES (1, 0, 1), (2, 1, 2)',
    );
    const insert = 'INSERT INTO r VALUES ((SELECT id + 10 FROM r), 1, 2)';
    for (const sql of [insert, `${insert} RETURNING id`])
      expect(() => driven.apply(sql)).toThrow(refusal('SQLITE_LOCKED_VTAB'));
    await driven.exec('INSERT INTO t (v) VALUES (1)');
  });

  it('in dropping the column of a violated deferred key', async () => {
    const driven = await stamped('CREATE TABLE c (a, p REFERENCES t DEFERRABLE INITIALLY DEFERRED)');
    await expect(driven.exec('INSERT INTO c VALUES (1, 7); ALTER TABLE c DROP COLUMN p')).rejects.toThrow(
      refusal('SQLITE_CONSTRAINT_FOREIGNKEY'),
    );
    await driven.commit();
  });
});

describe('replicas that batch or restart differently agree under the second rules', () => {
  it('on the counters after a command that wrote to FTS5', async () => {
    const driven = await stamped(SEARCH);
    stage(driven, "INSERT INTO f (rowid, v) VALUES (3, 'd')");
    expect(driven.apply(COUNTS)).toEqual([{ changes: 0, id: 0 }]);
  });

  it('on the counters after foreign keys are turned off', async () => {
    const driven = await stamped();
    stage(driven, 'INSERT INTO t (v) VALUES (1)');
    const counts = driven.apply((db) => {
      db.exec('PRAGMA foreign_keys = OFF');
      return db.prepare(COUNTS).get();
    });
    expect(counts).toEqual({ changes: 0, id: 0 });
  });

  it('on ranks after a refused command has set an option of FTS5', async () => {
    const driven = await stamped(SEARCH);
    const ranks = "SELECT rank FROM f('b')";
    const before = driven.apply(ranks);
    await expect(driven.exec("INSERT INTO f (f, rank) VALUES ('rank', 'bm25(9)'); SELECT x")).rejects.toThrow(
      /no such column/,
    );
    expect(driven.apply(ranks)).toEqual(before);
  });

  it('on the digest, whenever each of them carries out a VACUUM', async () => {
    const driven = await stamped('CREATE TABLE s (id INTEGER PRIMARY KEY AUTOINCREMENT); DROP TABLE s');
    const digest = await driven.digest();
    await driven.exec('VACUUM');
    expect(await driven.digest()).toBe(digest);
  });

  it.each([
    ['no rows', []],
    ['no gap', [1, 2, 3]],
    ['gaps', [9, 2, 5]],
    ['rowids below 1', [3, 0, -4]],
  ])('on a sqlite_sequence with %s, whether or not their VACUUM runs', async (_, rowids) => {
    const inserts = rowids.map(
      (rowid, at) => `INSERT INTO sqlite_sequence (rowid, name, seq) VALUES (${rowid}, 's${at}', '0${at}');`,
    );
    const schema = `CREATE TABLE s (id INTEGER PRIMARY KEY AUTOINCREMENT); ${inserts.join('')}`;
    // Releases up to 0.7.0 leave the renumbering to SQLite.
    const plain = connectSqlite(':memory:');
    onTestFinished(() => plain.close());
    plain.exec(`${schema} VACUUM`);
    const renumbered = plain.prepare(SEQUENCE).all();
    const stateAfterVacuum = async () => {
      const driven = await stamped(schema);
      await driven.exec('VACUUM');
      return [await driven.digest(), driven.apply(SEQUENCE)];
    };
    const vacuumed = await stateAfterVacuum();
    expect(vacuumed[1]).toEqual(renumbered);
    const spy = vi.spyOn(WalDatabase.prototype, 'vacuum').mockResolvedValue();
    onTestFinished(() => spy.mockRestore());
    expect(await stateAfterVacuum()).toEqual(vacuumed);
  });

  it('because a table cannot have two temporary triggers, whose order depends on the connection', async () => {
    const driven = await stamped();
    const trigger = (name: string) => `CREATE TEMP TRIGGER ${name} AFTER INSERT ON t BEGIN SELECT 1; END;`;
    await driven.exec(trigger('a'));
    await expect(driven.exec(trigger('a') + trigger('b'))).rejects.toThrow(/one temporary trigger/);
  });
});

describe('a new replica whose versionMin is above the first activations', () => {
  const migrations = [
    'CREATE TABLE t (id INTEGER PRIMARY KEY, v); INSERT INTO t (v) VALUES (random())',
    ...['a', 'b', 'c'].map((name) => `CREATE TABLE ${name} (v)`),
  ];
  async function activate(driven: DrivenMachine, from: number, to: number): Promise<void> {
    const activation = { from, to, index: to, term: 1, stamp: { ...stamp, seed: `${to}` } };
    await driven.machine[hooks].stamps?.activated?.(activation);
  }

  it('runs the first step with the stamp that the other replicas used', async () => {
    const digests = [];
    for (const versionMin of [1, 2]) {
      const driven = await DrivenMachine.open({ migrations, versionMin });
      await activate(driven, 1, 1);
      await activate(driven, 1, 2);
      await driven.commit();
      digests.push(await driven.digest());
    }
    expect(digests[1]).toBe(digests[0]);
  });

  it('keeps the data of a snapshot that overtakes those activations', async () => {
    const leader = await DrivenMachine.open({ migrations });
    await activate(leader, 1, 3);
    leader.stamp = stamp;
    await leader.commit();
    await leader.exec("UPDATE t SET v = 'kept'");
    const driven = await DrivenMachine.open({ migrations, versionMin: 3 });
    await activate(driven, 1, 2);
    await driven.restore(leader.machine.snapshot());
    await activate(driven, 3, 4);
    await driven.commit();
    expect(driven.values()).toEqual(['kept']);
  });
});
