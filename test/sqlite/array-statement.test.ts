import type { SqlParameters } from 'kontiki/sqlite';
import { expect, it } from 'vitest';
import { connectSqlite } from '../../bench/support/sqlite-driver.ts';
import { DrivenMachine } from './driven-machine.ts';

const all = (driven: DrivenMachine, sql: string, ...values: SqlParameters): unknown =>
  driven.machine.query((db) => db.prepare(sql).all(...values));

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

it('a query binds and returns text with zero characters in full', async () => {
  const driven = await DrivenMachine.open();
  await driven.exec(`INSERT INTO t (v) VALUES ('é' || char(0) || 'b'), ('é'), (char(0)), (x'00')`);
  expect(driven.values()).toEqual(['é\0b', 'é', '\0', Buffer.of(0)]);
  expect(all(driven, 'SELECT id, :v, :w FROM t WHERE v = :v', { v: 'é\0b', w: 'x' })).toEqual([
    { id: 1, ':v': 'é\0b', ':w': 'x' },
  ]);
  expect(driven.machine.query((db) => db.prepare('VALUES (?)').get('\0a'))).toEqual({ column1: '\0a' });
});

it('`get` computes only the first row', async () => {
  let calls = 0;
  const driven = await DrivenMachine.open({
    connect(path) {
      const connection = connectSqlite(path);
      connection.function('counted', {}, () => String(++calls));
      return connection;
    },
  });
  await driven.exec('INSERT INTO t (v) VALUES (1), (2), (3)');
  const first = driven.machine.query((db) => db.prepare('SELECT counted() AS n FROM t').get());
  expect([first, calls]).toEqual([{ n: '1' }, 1]);
});

it('an array without memory is bound as an empty blob', async () => {
  const driven = await DrivenMachine.open();
  expect(all(driven, 'SELECT typeof(?) AS type', new Uint8Array(0))).toEqual([{ type: 'blob' }]);
});
