import type { SqlParameters } from 'kontiki/sqlite';
import { expect, it, onTestFinished } from 'vitest';
import { connectSqlite } from '../../bench/support/sqlite-driver.ts';
import { DrivenMachine } from './driven-machine.ts';

const all = (driven: DrivenMachine, sql: string, ...values: SqlParameters): unknown =>
  driven.machine.query((db) => db.prepare(sql).all(...values));

/** Node 22.13 to 22.15 cannot report the names of columns, without which text stays cut short. */
const hasColumns = ((): boolean => {
  const connection = connectSqlite(':memory:');
  const statement = connection.prepare('SELECT 1');
  connection.close();
  return 'columns' in statement;
})();

it('a query names a column after its parameters as they were written', async () => {
  const driven = await DrivenMachine.open();
  const named = { a: 1, b: 2 };
  expect(all(driven, 'SELECT :a, :b, @a*$b', named)).toEqual([{ ':a': 1, ':b': 2, '@a*$b': 2 }]);
  expect(all(driven, 'SELECT * FROM (SELECT :a, :b)', named)).toEqual([{ ':a': 1, ':b': 2 }]);
  expect(all(driven, `SELECT ?2, ?1, ?, '?'`, 1, 2, 3)).toEqual([{ '?2': 2, '?1': 1, '?': 3, "'?'": '?' }]);
  expect(driven.machine.query((db) => db.prepare('SELECT :a, :b;').get(named))).toEqual({ ':a': 1, ':b': 2 });
});

it('a command still gets the column names with which its old entries were applied', async () => {
  const driven = await DrivenMachine.open();
  expect(driven.apply((db) => db.prepare('SELECT :a, :b').all({ a: 1, b: 2 }))).toEqual([{ '?': 2 }]);
});

it.runIf(hasColumns)('a query binds and returns text with zero characters in full', async () => {
  const driven = await DrivenMachine.open();
  await driven.exec(`INSERT INTO t (v) VALUES ('é' || char(0) || 'b'), ('é'), (char(0)), (x'00')`);
  expect(driven.values()).toEqual(['é\0b', 'é', '\0', Buffer.of(0)]);
  expect(all(driven, 'SELECT id, :v, :w FROM t WHERE v = :v', { v: 'é\0b', w: 'x' })).toEqual([
    { id: 1, ':v': 'é\0b', ':w': 'x' },
  ]);
  expect(driven.machine.query((db) => db.prepare('VALUES (?)').get('\0a'))).toEqual({ column1: '\0a' });
});

it('a query returns the rows of the driver itself, in the same order', async () => {
  const schema = `CREATE TABLE p (id INTEGER PRIMARY KEY, Name TEXT COLLATE NOCASE, r REAL);
    INSERT INTO p VALUES (1, 'x41', 2), (2, 't', 0.5), (3, '', NULL), (4, 'T', -1), (5, '10', 3)`;
  const driven = await DrivenMachine.open({ migrations: [schema] });
  const raw = connectSqlite(':memory:');
  onTestFinished(() => void raw.close());
  raw.exec(schema);
  for (const sql of [
    'SELECT name, r, true, 7, p.ID FROM p ORDER BY name DESC, id',
    'SELECT * FROM p JOIN p AS q ON q.id = p.id + 1 ORDER BY q.r LIMIT 3 OFFSET 1',
    'SELECT name FROM p UNION ALL SELECT id FROM p UNION ALL SELECT r FROM p ORDER BY 1 DESC',
    `SELECT r FROM p UNION ALL SELECT '5'`,
    'SELECT DISTINCT name FROM p ORDER BY 1',
    'SELECT count(*), json_group_array(id) FROM p GROUP BY name ORDER BY 1 DESC, 2',
    'SELECT id, sum(r) OVER (ORDER BY id DESC) FROM p',
    'WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n) SELECT i FROM n LIMIT 3',
    `VALUES (1, 'a'), (NULL, 2.5)`,
    'SELECT * FROM p WHERE 0',
    'SELECT 1 AS a -- open',
    'SELECT 1 AS a /* open',
  ])
    expect(JSON.stringify(driven.rows(sql)), sql).toBe(JSON.stringify(raw.prepare(sql).all()));
});

it('a query evaluates each expression once, and `get` computes only the first row', async () => {
  let calls = 0;
  const driven = await DrivenMachine.open({
    connect(path) {
      const connection = connectSqlite(path);
      connection.function('counted', {}, () => String(++calls));
      return connection;
    },
  });
  await driven.exec('INSERT INTO t (v) VALUES (1), (2), (3)');
  const sql = 'SELECT counted() AS n FROM t';
  expect(driven.rows(sql)).toEqual([{ n: '1' }, { n: '2' }, { n: '3' }]);
  expect([driven.machine.query((db) => db.prepare(sql).get()), calls]).toEqual([{ n: '4' }, 4]);
});

it('a union with a REAL column rounds no integer', async () => {
  const driven = await DrivenMachine.open();
  await driven.exec('CREATE TABLE u (r REAL, i); INSERT INTO u VALUES (0.5, 9007199254740993)');
  expect(all(driven, 'SELECT r FROM u UNION ALL SELECT i FROM u')).toEqual([
    { r: 0.5 },
    { r: 9007199254740993n },
  ]);
});
