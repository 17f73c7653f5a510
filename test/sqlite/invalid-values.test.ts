import { CommandRefused } from 'kontiki';
import { expect, it } from 'vitest';
import { connectSqlite } from '../../bench/support/sqlite-driver.ts';
import { statementsOf } from '../../src/sqlite/rules/sql-text.ts';
import { DrivenMachine } from './driven-machine.ts';
import { stamped } from './stamped-machine.ts';

it('a literal with millions of escaped quotes does not overflow the stack', () => {
  const [statement, next] = statementsOf(`SELECT '${"''".repeat(7_000_000)};'; SELECT "a""b`);
  expect(statement?.tokens.map(({ kind }) => kind)).toEqual(['word', 'string']);
  expect(next?.sql).toBe('SELECT "a""b');
});

it('the punctuation of a large statement does not take an object each time', () => {
  expect(new Set(statementsOf(`VALUES ${'(1),'.repeat(1000)}(1)`).next().value?.tokens).size).toBe(5);
});

it.each<readonly [string, () => Promise<DrivenMachine>]>([
  ['first', () => DrivenMachine.open()],
  ['second', () => stamped()] as const,
])(
  "a trigger's message that reads like an error of the disk refuses the command under the %s rules",
  async (_, open) => {
    const driven = await open();
    for (const message of [
      'disk I/O error',
      'database is locked',
      'database disk image is malformed',
      'unsupported file format',
      'interrupted payment',
      'file is not a database backup',
      'unsupported file format: gif',
    ]) {
      await driven.exec(`DROP TRIGGER IF EXISTS g;
      CREATE TRIGGER g BEFORE INSERT ON t BEGIN SELECT RAISE(ABORT, '${message}'); END`);
      expect(() => driven.apply('INSERT INTO t (v) VALUES (1) RETURNING v')).toThrow(CommandRefused);
    }
    await driven.commit();
  },
);

it('an integer that the driver cannot pass to a function refuses the command, but a bug in one is fatal', async () => {
  const driven = await DrivenMachine.open({
    connect(path) {
      const connection = connectSqlite(path);
      // `better-sqlite3` rounds the integer instead, so the function has to refuse it.
      const checked = (value?: unknown): unknown => {
        if (value === 0) throw new RangeError('a bug');
        throw new CommandRefused('too large');
      };
      connection.function('checked', { varargs: true }, checked);
      return connection;
    },
  });
  const call = (value: bigint) => (): unknown =>
    driven.apply((db) => db.prepare('SELECT checked(?)').get(value));
  expect(call(2n ** 60n)).toThrow(CommandRefused);
  await driven.commit();
  expect(call(0n)).toThrow('a bug');
  expect(() => driven.commit()).toThrow('a bug');
});
