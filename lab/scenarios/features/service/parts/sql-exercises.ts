import { deepStrictEqual as expectEqual, rejects } from 'node:assert';
import { ValueRefused } from '../../../../../src/common/errors.ts';
import type { Service } from '../../../../../src/service/service.ts';
import { type InArgs, type SqlClient, SqlError } from '../../../../../src/sqlite/index.ts';

/** Makes a few calls whose results are known, whatever the faults. No other caller uses `key`. */
export type Exercise = (service: Service, key: string) => Promise<void>;

const INSERT = 'INSERT INTO registers VALUES (?, ?)';
const insert = (key: string): string => `INSERT INTO registers VALUES ('${key}', 1)`;
const increment = (key: string): string =>
  `INSERT INTO registers VALUES ('${key}', 1) ON CONFLICT (key) DO UPDATE SET value = value + 1`;
/** The codec refuses this name. */
export const REFUSED_NAME: Readonly<Record<string, number>> = Object.fromEntries([['__proto__', 0]]);

/** If an exercise takes the write lock, its name must end with "transaction". */
export const SQL_EXERCISES: Readonly<Record<string, Exercise>> = {
  async 'values of every type'({ sql }, key) {
    const values = [new Uint8Array([1, 2]), true, new Date(5), null, 1.5, 7n, 'é'];
    await sql.batch(values.map((value, at) => [INSERT, [`${key}/${at}`, value]] as const));
    const result = await sql.execute('SELECT value FROM registers WHERE key LIKE ? ORDER BY key', [
      `${key}/%`,
    ]);
    expectEqual(JSON.parse(JSON.stringify(result)).rows.flat(), ['AQI=', 1, 5, null, 1.5, 7, 'é']);
    expectEqual([result.columns, Object.keys(result.rows[0] ?? {})], [['value'], ['value']]);
  },
  async 'named parameters'({ sql }, key) {
    await sql.execute('INSERT INTO registers VALUES (:key, $n + $n)', [key, 2]);
    expectEqual(
      await firstRow(sql, 'SELECT ?, :b, value, :b FROM registers WHERE key = ?3', [8, 9, key]),
      [8, 9, 4, 9],
    );
  },
  async 'concurrent writes with named values'({ sql }, key) {
    const named = 'INSERT INTO registers VALUES (:key, :value) RETURNING value';
    const add = (value: number, more = {}): Promise<unknown[]> =>
      firstRow(sql, named, { value, key: `${key}/${value}`, ...more });
    const numbered = 'INSERT INTO registers VALUES ($1, $2) RETURNING value';
    const rows = await Promise.all([add(1), add(2), firstRow(sql, numbered, [key, 3])]);
    expectEqual(rows.flat(), [1, 2, 3]);
    // A refused name must not fail the writes that would share its command.
    const calls = [add(4), add(5), add(6, REFUSED_NAME)];
    expectEqual(await Promise.all(calls.map(isRefused)), [false, false, true]);
  },
  async 'a script'({ sql }, key) {
    await expectFailure(sql.executeMultiple(`${insert(key)};\n${insert(key)}`), /UNIQUE.*line 2/s);
    await expectFailure(sql.executeMultiple('\nSELECT 1;\nSELECT missing'), /no such column.*line 3/s);
    await sql.executeMultiple(`${insert(key)}; ${increment(key)}`);
    await expectValue(sql, key, 2);
  },
  async "another tool's migration"({ sql }, key) {
    const record = { sql: 'INSERT INTO "journal" ("hash", "created_at") VALUES(?, ?)', args: [key, 1] };
    await sql.execute('CREATE TABLE IF NOT EXISTS journal (hash, created_at)');
    await Promise.all(
      [1, 2].map(() => sql.migrate([`BEGIN; ${increment(key)}; ${increment(key)}; COMMIT`, record])),
    );
    await expectValue(sql, key, 2);
    await expectFailure(
      sql.migrate(["CREATE TABLE zoned (at DEFAULT (datetime('now', 'localtime')))"]),
      /not allowed/,
    );
  },
  async 'a caught failure in a transaction'({ sql }, key) {
    const transaction = await sql.transaction();
    try {
      await transaction.executeMultiple(`${insert(key)}; ${increment(key)}`);
      const batch = transaction.batch([increment(key), insert(key), increment(key)]);
      await expectFailure(batch, /UNIQUE.*, at 1$/);
      await transaction.execute(increment(key));
      await transaction.commit();
    } finally {
      transaction.close();
    }
    await expectFailure(transaction.execute(increment(key)), /TRANSACTION_CLOSED/);
    await expectValue(sql, key, 4);
  },
  async 'a refused name in a transaction'({ sql }, key) {
    const transaction = await sql.transaction();
    try {
      await transaction.execute(insert(key));
      const refused = transaction.execute('DELETE FROM registers WHERE key = :key', { ...REFUSED_NAME, key });
      expectEqual(await isRefused(refused), true, 'a statement ran that could not be committed');
    } finally {
      transaction.close();
    }
  },
  async 'a read-only transaction'({ sql }, key) {
    await sql.execute(insert(key));
    const transaction = await sql.transaction('read');
    try {
      await expectFailure(transaction.execute(increment(key)), /READONLY/);
      await expectValue(transaction, key, 1);
      await transaction.commit();
    } finally {
      transaction.close();
    }
  },
  async 'one failure among concurrent calls'({ sql }, key) {
    await sql.execute(insert(key));
    const write = (): Promise<unknown> => sql.execute(increment(key));
    const duplicate = { sql: 'INSERT INTO registers (key, value) VALUES (:key, 1)', args: { key } };
    const fail = (): Promise<void> => expectFailure(sql.execute(duplicate), /UNIQUE.*, at 0$/);
    await Promise.all([write(), write(), fail(), write()]);
    await Promise.all([
      expectValue(sql, key, 4),
      expectFailure(sql.execute("SELECT json('{')"), /malformed/),
      expectValue(sql, key, 4),
    ]);
  },
  async 'refused statements'({ sql }, key) {
    await expectFailure(sql.batch([insert(key)], 'read'), /READONLY/);
    for (const control of ['BEGIN', 'SAVEPOINT s', 'PRAGMA foreign_keys = OFF'])
      await expectFailure(sql.execute(control), /MISUSE/);
    await expectFailure(
      sql.batch([insert(key), "UPDATE registers SET value = datetime('now', 'localtime')"]),
      /not allowed/,
    );
    await expectValue(sql, key, undefined);
  },
  async 'each end of a transaction'({ sql }, key) {
    for (const end of ['commit', 'rollback', 'close'] as const) {
      const transaction = await sql.transaction();
      try {
        for (const control of ['COMMIT', 'PRAGMA foreign_keys = OFF'])
          await expectFailure(transaction.execute(control), /MISUSE/);
        if (end !== 'commit') await transaction.execute(insert(key));
        await transaction[end]();
        expectEqual(transaction.closed, true, `a transaction is open after ${end}()`);
      } finally {
        transaction.close();
      }
    }
    await expectValue(sql, key, undefined);
  },
  async 'a deferred constraint in a transaction'({ sql }, key) {
    await sql.execute(
      'CREATE TABLE IF NOT EXISTS children (key REFERENCES registers DEFERRABLE INITIALLY DEFERRED)',
    );
    const child = `INSERT INTO children VALUES ('${key}')`;
    await expectFailure(sql.execute(child), /FOREIGN KEY/);
    const transaction = await sql.transaction();
    try {
      await transaction.execute(child);
      await expectFailure(transaction.commit(), /FOREIGN KEY/);
    } finally {
      transaction.close();
    }
    await sql.batch([child, insert(key), 'DELETE FROM children']);
  },
  async 'the counts and types of results'({ sql }, key) {
    const select = 'SELECT rowid, key FROM registers WHERE key = $key';
    const [added, found] = await sql.batch([insert(key), [select, { $key: key }]]);
    expectEqual([added?.rowsAffected, found?.rowsAffected, found?.columnTypes[1]], [1, 0, 'TEXT']);
    expectEqual(added?.lastInsertRowid, BigInt(found?.rows[0]?.[0] as number));
    const update = 'UPDATE registers SET value = value + 1 WHERE key = ? RETURNING value';
    const rows = await Promise.all([1, 2].map(() => firstRow(sql, update, [key])));
    expectEqual(rows.flat().sort(), [2, 3]);
  },
  async 'invalid arguments'({ sql }, key) {
    for (const value of [undefined, {}]) await rejects(sql.execute(INSERT, [key, value as never]), TypeError);
    for (const value of [Number.NaN, 2n ** 63n]) await rejects(sql.execute(INSERT, [key, value]), RangeError);
    await rejects(sql.execute(5 as never), /expected SQL text/);
    await rejects(sql.batch([], 'other' as never), RangeError);
    await expectFailure(sql.batch([insert(key), 'COMMIT']), /MISUSE.*instead of BEGIN.*statement 2/);
    await expectFailure(sql.batch([insert(key), insert(key)]), /UNIQUE.*statement 2/);
    await expectValue(sql, key, undefined);
  },
  async 'a look at the schema'({ sql }) {
    const { rows } = await sql.execute('SELECT name FROM sqlite_master');
    const names = rows.map(({ name }) => String(name)).filter((name) => /^(kontiki_|registers$)/.test(name));
    expectEqual(names, ['registers']);
    expectEqual((await firstRow(sql, 'PRAGMA table_info(registers)', []))[1], 'key');
  },
};

async function firstRow(db: Pick<SqlClient, 'execute'>, sql: string, args: InArgs): Promise<unknown[]> {
  return Array.from((await db.execute({ sql, args })).rows[0] ?? []);
}

export function isRefused(call: Promise<unknown>): Promise<boolean> {
  return call.then(
    () => false,
    (error: unknown) => error instanceof ValueRefused || Promise.reject(error),
  );
}

async function expectValue(db: Pick<SqlClient, 'execute'>, key: string, value: unknown): Promise<void> {
  expectEqual((await firstRow(db, 'SELECT value FROM registers WHERE key = ?', [key]))[0], value);
}

/** @param expected - Matches the error's code, message and `statementIndex`. */
async function expectFailure(call: Promise<unknown>, expected: RegExp): Promise<void> {
  try {
    await call;
  } catch (error) {
    const { code, message, statementIndex } = Object(error);
    if (error instanceof SqlError && expected.test(`${code} ${message}, at ${statementIndex}`)) return;
    throw error;
  }
  throw new Error(`a call succeeded that should have failed with ${expected}`);
}
