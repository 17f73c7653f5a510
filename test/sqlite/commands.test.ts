import { CommandRefused, hooks } from 'kontiki';
import { type SqlConnection, type SqlStatement, sqliteStateMachine } from 'kontiki/sqlite';
import { describe, expect, it } from 'vitest';
import { connectSqlite, type RawConnection } from '../../bench/support/sqlite-driver.ts';
import { thrownBy } from '../support/failures.ts';
import { DrivenMachine } from './driven-machine.ts';
import { interceptedConnect } from './intercepted-connect.ts';

/** Returns the message with which the call is refused, and fails if it has another outcome. */
function refusalOf(call: () => unknown, label?: string): string {
  const thrown = thrownBy(call);
  expect(thrown, label).toBeInstanceOf(CommandRefused);
  return (thrown as Error).message;
}

function expectRefusals(driven: DrivenMachine, cases: readonly (readonly [string, string])[]): void {
  for (const [sql, message] of cases)
    expect(
      refusalOf(() => driven.apply((db) => db.exec(sql)), sql),
      sql,
    ).toContain(message);
}

describe('commands that share a transaction', () => {
  it('a refused command leaves no change, and does not affect the commands around it', async () => {
    const driven = await DrivenMachine.open();
    await driven.exec(`
      CREATE TABLE child (parent REFERENCES t (id));
      CREATE TRIGGER no_13 AFTER INSERT ON t WHEN new.v = 13 BEGIN SELECT RAISE(FAIL, 'unlucky; END'); END;`);
    driven.apply(`INSERT INTO t (v) VALUES ('before')`);
    expectRefusals(
      driven,
      [
        [`INSERT INTO t (v) VALUES ('before')`, 'UNIQUE constraint failed: t.v'],
        [`INSERT OR FAIL INTO t (v) VALUES (2), ('before')`, 'UNIQUE'],
        ['INSERT INTO t (v) VALUES (13)', 'unlucky; END'],
        ['INSERT INTO child VALUES (99)', 'FOREIGN KEY'],
        [`INSERT INTO t (id) VALUES ('text')`, 'datatype mismatch'],
        ['CREATE TABLE gone (a); INSERT INTO gone VALUES (1); SELECT FROM', 'syntax error'],
        ['SELECT * FROM gone', 'no such table'],
        ['SELECT abs(-9223372036854775807 - 1)', 'integer overflow'],
        ['SELECT zeroblob(2000000000)', 'too big'],
      ].map(([sql, message = '']) => [`INSERT INTO t (v) VALUES ('undone'); ${sql}`, message]),
    );
    for (const method of ['run', 'get', 'all'] as const) {
      const orphan = (db: SqlConnection): unknown =>
        db.prepare('INSERT INTO child VALUES (99) RETURNING parent')[method]();
      expect(refusalOf(() => driven.apply(orphan))).toContain('FOREIGN KEY');
    }
    refusalOf(() =>
      driven.apply((db) => {
        db.exec('DELETE FROM t');
        throw new CommandRefused('changed my mind');
      }),
    );
    driven.apply(`INSERT INTO t (v) VALUES ('after')`);
    await driven.commit();
    expect(driven.values()).toEqual(['before', 'after']);
  });

  it('refuses all SQL that could end the transaction or fail its commit', async () => {
    const driven = await DrivenMachine.open();
    driven.apply('INSERT INTO t VALUES (1, 1)');
    expectRefusals(driven, [
      ['INSERT OR ROLLBACK INTO t VALUES (1, 1)', 'ROLLBACK is not allowed'],
      ['INSERT OR/**/rollback INTO t VALUES (1, 1)', 'ROLLBACK is not allowed'],
      ['INSERT OR \ufeffROLLBACK INTO t VALUES (1, 1)', 'ROLLBACK is not allowed'],
      ["WITH [a'] AS (SELECT 1) INSERT OR ROLLBACK INTO t VALUES (1, 1) --'", 'ROLLBACK is not allowed'],
      ['CREATE TABLE u (a UNIQUE ON CONFLICT ROLLBACK)', 'ROLLBACK is not allowed'],
      [
        `CREATE TRIGGER g AFTER INSERT ON t BEGIN SELECT 1; SELECT RAISE(ROLLBACK, 'x'); END`,
        'ROLLBACK is not',
      ],
      ['CREATE TABLE u (a REFERENCES t DEFERRABLE INITIALLY DEFERRED)', 'INITIALLY DEFERRED'],
      ['ALTER TABLE t ADD a REFERENCES t DEFERRABLE INITIALLY -- x\n DEFERRED', 'INITIALLY DEFERRED'],
      ['CREATE TABLE u (a REFERENCES t DEFERRABLE INITIALLY \vDEFERRED)', 'INITIALLY DEFERRED'],
      ['PRAGMA defer_foreign_keys = ON', 'PRAGMA is not allowed'],
      ['EXPLAIN PRAGMA foreign_keys = OFF', 'EXPLAIN is not allowed'],
      ['SELECT 1; COMMIT', 'COMMIT is not allowed'],
      [
        'CREATE TRIGGER g AFTER INSERT ON t BEGIN SELECT CASE WHEN 1 THEN 2 END; END; END',
        'END is not allowed',
      ],
      ['SELECT 1\0; COMMIT', 'zero character'],
      ...['BEGIN', 'ROLLBACK', 'SAVEPOINT a', 'RELEASE kontiki'].map((sql) => [sql, 'not allowed'] as const),
    ]);
    driven.apply(`INSERT INTO t (v) VALUES ('rollback; commit') /* ROLLBACK */`);
    await driven.commit();
    expect(driven.values()).toEqual([1, 'rollback; commit']);
  });

  it('an I/O error is fatal and commits nothing, even if apply catches it', async () => {
    const connections: RawConnection[] = [];
    const connect = (path: string): RawConnection =>
      path === ':memory:'
        ? connectSqlite(path)
        : (connections[connections.push(connectSqlite(path)) - 1] as never);
    const driven = await DrivenMachine.open({ connect });
    await driven.exec('INSERT INTO t (v) VALUES (1)');
    connections[0]?.exec('PRAGMA max_page_count = 20');
    driven.apply('INSERT INTO t (v) VALUES (2)');
    let caught: unknown;
    const fill = (db: SqlConnection): void => {
      try {
        db.exec('INSERT INTO t (v) VALUES (3), (zeroblob(1000000))');
      } catch (error) {
        caught = error;
      }
    };
    expect(() => driven.apply(fill)).toThrow('full');
    expect(caught).not.toBeInstanceOf(CommandRefused);
    expect(() => driven.commit()).toThrow('full');
    await driven.persistence.close();
    const reopened = await DrivenMachine.open({ directory: driven.directory });
    expect([reopened.index, reopened.values()]).toEqual([1, [1]]);
  });

  it('an apply that returns a promise is fatal, and a statement cannot run after its command', async () => {
    const driven = await DrivenMachine.open();
    const kept = driven.apply((db) => db.prepare('INSERT INTO t (v) VALUES (1)')) as SqlStatement;
    expect(() => kept.run()).toThrow('after the command had returned');
    expect(() => driven.apply(async () => {})).toThrow('must be synchronous');
    expect(() => driven.commit()).toThrow('must be synchronous');
  });
});

describe('determinism', () => {
  it('refuses time and random functions by name, also in defaults, triggers and data', async () => {
    const driven = await DrivenMachine.open();
    await driven.exec(`
      CREATE TABLE stamped (a, at DEFAULT CURRENT_TIMESTAMP);
      CREATE TRIGGER lottery AFTER UPDATE ON t BEGIN SELECT random(); END;
      INSERT INTO t (v) VALUES ('NOW')`);
    expectRefusals(driven, [
      ['INSERT INTO stamped (a) VALUES (1)', 'current_timestamp()'],
      ['UPDATE t SET v = 1', 'random()'],
      ['SELECT randomblob(4)', 'randomblob()'],
      ['SELECT current_date', 'current_date()'],
      ['SELECT current_time', 'current_time()'],
      ['SELECT total_changes()', 'total_changes()'],
      ['SELECT datetime(v) FROM t', "datetime('now')"],
      ['SELECT date()', 'date() without a time'],
      [`SELECT strftime('%s')`, 'strftime() without a time'],
      [`SELECT time(CAST('now' AS BLOB))`, "time('now')"],
      [`SELECT julianday('now' || char(0) || 'x')`, "julianday('now')"],
      [`SELECT unixepoch('subsec')`, "unixepoch('subsec')"],
      [`SELECT timediff('2020-01-01', 'now')`, "timediff('now')"],
      [`SELECT datetime(0, 'unixepoch', 'LocalTime')`, 'localtime'],
      [`SELECT datetime('2020-01-01', 'utc')`, 'utc'],
    ]);
    await driven.commit();
    expect(driven.rows(`SELECT typeof(random()) AS a, date('now') > '2020' AS b`)).toEqual([
      { a: 'integer', b: 1 },
    ]);
  });

  it('date functions of given times work as in SQLite, also in an index', async () => {
    const driven = await DrivenMachine.open();
    const sql = `SELECT date('2024-02-28', '+1 day') AS a, typeof(unixepoch('2024-01-01')) AS b, date(NULL) AS c,
      julianday('2000-01-01') AS d, strftime('%Y', 86400, 'unixepoch') AS e, time('10:00', 'subsec') AS f`;
    const row = { a: '2024-02-29', b: 'integer', c: null, d: 2451544.5, e: '1970', f: '10:00:00.000' };
    expect(driven.apply(sql)).toEqual([row]);
    await driven.exec(`CREATE INDEX by_day ON t (date(v)); INSERT INTO t (v) VALUES ('2024-01-01 10:00')`);
    expect(driven.rows(`SELECT id FROM t WHERE date(v) = '2024-01-01'`)).toEqual([{ id: 1 }]);
  });

  it('refuses a wrong number of arguments, with which other connections could not read the schema', async () => {
    const driven = await DrivenMachine.open();
    const calls = ['timediff(a)', 'random(a)', 'randomblob()', 'total_changes(a)', '"current_date"(a)'];
    expectRefusals(
      driven,
      calls.map((call) => [`CREATE TABLE u (a CHECK (${call}))`, 'wrong number of arguments']),
    );
    await driven.commit();
    expect(driven.values()).toEqual([]);
  });

  it('refuses state that is local to a replica, and the tables of Kontiki', async () => {
    const driven = await DrivenMachine.open();
    expectRefusals(driven, [
      [`ATTACH ':memory:' AS other`, 'ATTACH'],
      ['VACUUM', 'VACUUM'],
      ['ANALYZE', 'ANALYZE'],
      ['CREATE TEMP TABLE u (a)', 'TEMP'],
      ['CREATE \vTEMP TABLE u (a)', 'TEMP'],
      ['CREATE TEMPORARY VIEW u AS SELECT 1', 'TEMP'],
      [`CREATE TABLE 'Temp' . u (a)`, 'TEMP'],
      ['CREATE VIRTUAL TABLE u USING fts5(a)', 'VIRTUAL'],
      ['DELETE FROM t LIMIT 1', 'LIMIT'],
      ['SELECT sqlite_version()', 'sqlite_version'],
      ['SELECT rootpage FROM "sqlite_master"', 'sqlite_master'],
      ['SELECT * FROM pragma_page_count', 'pragma_page_count'],
      ['SELECT * FROM dbstat', 'dbstat'],
      ['CREATE TABLE pragma_table_xinfo (name)', 'not a function'],
      [`DELETE FROM 'KONTIKI_POSITION'`, 'kontiki_position'],
    ]);
    driven.apply('DELETE FROM t WHERE id IN (SELECT id FROM t LIMIT 1)');
    driven.apply('INSERT INTO t SELECT * FROM t LIMIT 1');
    expect(driven.apply(`SELECT name FROM pragma_table_info('t')`)).toEqual([{ name: 'id' }, { name: 'v' }]);
  });

  it('refuses the rowids after which SQLite would choose random ones, also after a restart', async () => {
    const first = await DrivenMachine.open();
    await first.exec(`
      CREATE TABLE old (id INTEGER PRIMARY KEY AUTOINCREMENT, a UNIQUE); ALTER TABLE old RENAME TO counted;
      CREATE TABLE old (rowid); CREATE TABLE keyed (id INTEGER PRIMARY KEY) WITHOUT ROWID;
      INSERT INTO counted (a) VALUES (1); INSERT INTO keyed VALUES (9223372036854775807)`);
    for (const driven of [first, await DrivenMachine.open({ directory: first.crashImage() })]) {
      expectRefusals(driven, [
        ['INSERT INTO t (id) VALUES (9223372036854775807), (NULL)', 'a rowid above'],
        [`INSERT OR IGNORE INTO counted VALUES ('9223372036854775807', 1)`, 'a rowid above'],
        ['UPDATE counted SET id = 9223370937343148033', 'a rowid above'],
        ['INSERT INTO old (oid) VALUES (9223372036854775807)', 'a rowid above'],
        ['UPDATE sqlite_sequence SET seq = 9223372036854775807', 'sqlite_sequence'],
        ['CREATE TABLE u (_ROWID_)', '_rowid_'],
      ]);
      driven.apply((db) => refusalOf(() => db.exec('CREATE TABLE hidden (_rowid_)')));
      expectRefusals(driven, [['SELECT * FROM hidden', 'no such table']]);
      const ids = driven.apply('INSERT INTO t (id) VALUES (9223370937343148032), (NULL) RETURNING id');
      expect(ids).toEqual([{ id: 9223370937343148032n }, { id: 9223370937343148033n }]);
      driven.apply('UPDATE t SET v = id');
      driven.apply((db) =>
        db.exec('ALTER TABLE old ADD b; ALTER TABLE old DROP b; DROP TABLE old; CREATE TABLE old (a)'),
      );
      expectRefusals(driven, [['INSERT INTO old (oid) VALUES (9223372036854775807)', 'a rowid above']]);
    }
  });

  it('a command does not see the connection state that earlier commands left', async () => {
    const driven = await DrivenMachine.open();
    const inserted = driven.apply((db) => [
      db.prepare('INSERT INTO t (id) VALUES (5), (6)').run(),
      db.prepare('INSERT INTO t (id) VALUES (7) RETURNING id').run(),
      db.prepare('SELECT 1').run(),
    ]);
    expect(inserted).toEqual([
      { changes: 2, lastInsertRowid: 6 },
      { changes: 1, lastInsertRowid: 7 },
      { changes: 0, lastInsertRowid: 7 },
    ]);
    expect(driven.apply('SELECT last_insert_rowid() AS a, changes() AS b')).toEqual([{ a: 0, b: 0 }]);
  });
});

describe('the connection', () => {
  it('binds and returns values in the same way on every driver', async () => {
    const driven = await DrivenMachine.open();
    const get = (sql: string, ...values: unknown[]): unknown =>
      driven.apply((db) => db.prepare(sql).get(...(values as never[])));
    for (const [value, type, returned = value] of [
      [1, 'integer'],
      [1.5, 'real'],
      [2n ** 60n, 'integer'],
      [3n, 'integer', 3],
      [true, 'integer', 1],
      ['é', 'text'],
      [null, 'null'],
      [Uint8Array.of(1), 'blob', Buffer.of(1)],
      [new Uint8Array(0), 'blob', Buffer.of()],
    ])
      expect(get('SELECT typeof(?1) AS type, ?1 AS value', value)).toStrictEqual({ type, value: returned });
    expect(get(`SELECT ?2 || ? || ?1 || '?' AS a`, 'x', 'y', 'z')).toEqual({ a: 'yzx?' });
    expect(get('SELECT :a + @b + $a AS a', { a: 1, b: 2, unused: 3 })).toEqual({ a: 4 });
    expect(get('DELETE FROM t')).toBeUndefined();
    for (const values of [[], [undefined], [1, 2], [2n ** 63n], [[1]], [new Date(0)]])
      expect(refusalOf(() => get('SELECT ?', ...values))).toContain('parameter');
    expect(refusalOf(() => get('SELECT :constructor', {}))).toContain('parameter constructor');
    for (const sql of ['SELECT 1; SELECT 2', ' -- nothing'])
      expect(refusalOf(() => get(sql))).toContain('exactly one');
  });

  it('a query cannot write, and sees a changed schema', async () => {
    const driven = await DrivenMachine.open();
    await driven.exec('INSERT INTO t VALUES (1, 2)');
    for (const sql of [
      'DELETE FROM t',
      'WITH a AS (SELECT 1) DELETE FROM t',
      'BEGIN',
      'PRAGMA query_only = OFF',
    ])
      expect(refusalOf(() => driven.rows(sql))).toContain('a query can run only');
    expect(driven.rows('EXPLAIN QUERY PLAN SELECT * FROM t')).toHaveLength(1);
    expect([driven.rows('SELECT * FROM t'), driven.apply('SELECT * FROM t')].flat()).toHaveLength(2);
    await driven.exec('ALTER TABLE t ADD w DEFAULT 3');
    for (const rows of [driven.rows('SELECT * FROM t'), driven.apply('SELECT * FROM t')])
      expect(rows).toEqual([{ id: 1, v: 2, w: 3 }]);
  });
});

describe('migrations', () => {
  const migrations = [
    'CREATE TABLE t (id INTEGER PRIMARY KEY, v)',
    (db: SqlConnection) => db.exec('ALTER TABLE t ADD w'),
  ];
  const columnsOf = (driven: DrivenMachine): number =>
    driven.rows(`SELECT * FROM pragma_table_info('t')`).length;

  it('a step runs at its activation, and is committed with the position', async () => {
    const driven = await DrivenMachine.open({ migrations });
    expect(driven.machine[hooks].versions).toEqual({ min: 1, max: 2 });
    await driven.exec('INSERT INTO t (v) VALUES (1)');
    driven.machine[hooks].migrate?.({ from: 1, to: 2, index: 2, term: 1 });
    expect(columnsOf(await DrivenMachine.open({ migrations, directory: driven.crashImage() }))).toBe(2);
    await driven.commit();
    const restarted = await DrivenMachine.open({ migrations, directory: driven.crashImage() });
    restarted.apply('UPDATE t SET w = 1', 2);
    expect(columnsOf(restarted)).toBe(3);
  });

  it('a database starts at versionMin, even if earlier code created it', async () => {
    const old = await DrivenMachine.open({ migrations });
    const raised = { migrations, versionMin: 2 };
    expect(columnsOf(await DrivenMachine.open({ ...raised, directory: old.crashImage() }))).toBe(3);
    await old.commit();
    const committed = await DrivenMachine.open({ ...raised, directory: old.crashImage() });
    expect(committed.apply('SELECT w FROM t', 2)).toEqual([]);
  });
});

it('names every invalid option', () => {
  expect(() => sqliteStateMachine({ directory: '', migrations: [''], versionMin: 2 } as never)).toThrow(
    /directory: .*connect: .*apply: .*query: .*versionMin: expected an integer from 1 to 1/s,
  );
});

async function watchPreparations() {
  const prepared: string[] = [];
  const connect = interceptedConnect((sql, prepare) => {
    prepared.push(sql);
    return prepare(sql);
  });
  const driven = await DrivenMachine.open({ connect });
  const isPreparedBy = (sql: string): boolean => {
    prepared.length = 0;
    driven.apply(sql);
    return prepared.includes(sql);
  };
  const select = (length: number): string => `SELECT length('${'x'.repeat(length)}') AS n`;
  return { isPreparedBy, select };
}

it('a statement is prepared once, while the kept statements have at most two million characters', async () => {
  const { isPreparedBy, select } = await watchPreparations();
  const [short, long, another, tooLong] = [select(1), select(1_200_000), select(900_000), select(2_000_000)];
  expect([short, long, short, long].map(isPreparedBy)).toEqual([true, true, false, false]);
  expect([tooLong, tooLong, long].map(isPreparedBy)).toEqual([true, true, false]);
  expect([another, another, long].map(isPreparedBy)).toEqual([true, false, true]);
});

it('only the latest two long statements are kept, and they displace no short one', async () => {
  const { isPreparedBy, select } = await watchPreparations();
  const [short, first, second, third] = [9000, 10_001, 10_002, 10_003].map(select);
  expect([short, first, second, first, second].map(isPreparedBy)).toEqual([true, true, true, false, false]);
  expect([third, second, third, first].map(isPreparedBy)).toEqual([true, false, false, true]);
  // Together they exceed two million characters.
  for (let extra = 0; extra < 5; extra += 1) isPreparedBy(select(500_000 + extra));
  expect(isPreparedBy(short)).toBe(false);
});
