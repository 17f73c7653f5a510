import { deepStrictEqual as expectEqual } from 'node:assert';
import { messageOf } from '../../../../src/platform/thrown-value.ts';
import { sleep } from '../../../../src/platform/timer.ts';
import type { Service } from '../../../../src/service/service.ts';
import { type InArgs, type SqlClient, SqlError } from '../../../../src/sqlite/index.ts';
import { pick } from '../../../generators/families.ts';
import { isExplained } from '../bank.ts';
import type { ServicePart } from './contract.ts';

/** Makes a few calls whose results are known, whatever the faults. No other caller uses `key`. */
type Exercise = (service: Service, key: string) => Promise<void>;

const INSERT = 'INSERT INTO registers VALUES (?, ?)';
const insert = (key: string): string => `INSERT INTO registers VALUES ('${key}', 1)`;
const increment = (key: string): string =>
  `INSERT INTO registers VALUES ('${key}', 1) ON CONFLICT (key) DO UPDATE SET value = value + 1`;

const SQL_EXERCISES: Readonly<Record<string, Exercise>> = {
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
      await expectFailure(transaction.execute(insert(key)), /UNIQUE/);
      await transaction.execute(increment(key));
      await transaction.commit();
    } finally {
      transaction.close();
    }
    await expectFailure(transaction.execute(increment(key)), /TRANSACTION_CLOSED/);
    await expectValue(sql, key, 3);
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
    await Promise.all([write(), write(), expectFailure(sql.execute(insert(key)), /UNIQUE/), write()]);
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
};

const SERVICE_EXERCISES: Readonly<Record<string, Exercise>> = {
  async 'a scrape'(service, key) {
    const { nodes, services, coordinators } = service.metrics;
    const countCalls = (): number =>
      services.flatMap((one) => one.metrics().service_calls_total).reduce((sum, { value }) => sum + value, 0);
    const before = countCalls();
    await service.kv.get(key);
    expectEqual(countCalls() > before, true, 'a call was not counted');
    const replicas = await nodes();
    expectEqual(replicas.length === 0, service.address === '', 'only members have replicas');
    for (const source of [...replicas, ...coordinators]) source.metrics();
  },
};

/** The less common calls of an application. */
export const clientCallsPart: ServicePart = {
  name: 'client calls',
  simulate({ run, hasSql, instances, step }) {
    const checker = {
      name: 'service-calls',
      property:
        'Scripts, parameters, failed statements, scrapes and the liveness probe give their documented results.',
      hasExamined: false,
    };
    const exercises = Object.entries({ ...SERVICE_EXERCISES, ...(hasSql && SQL_EXERCISES) });
    const random = run.simulation.random.stream('client calls');
    let [keys, isStopped] = [0, false];
    const exerciseOne = async (service: Service, isExcused: (error: unknown) => boolean): Promise<void> => {
      const [name, exercise] = pick(random, exercises);
      try {
        await exercise(service, `exercise${++keys}`);
        checker.hasExamined = true;
      } catch (error) {
        if (!isExcused(error)) run.report(checker.name, `${name} on ${service.id}: ${messageOf(error)}`);
      }
    };
    return {
      checkers: [checker],
      async onReady({ service, threads: { app }, signal }) {
        while (!isStopped && !signal.aborted) {
          await exerciseOne(service, (error) => signal.aborted || isExplained(error));
          await sleep(app.clock, random.integer(1000, 6000), signal);
        }
      },
      heal() {
        isStopped = true;
      },
      check: () =>
        step('serve other calls', async () => {
          for (const { service } of instances().flatMap(({ running }) => running ?? [])) {
            expectEqual(await service.liveness(), { ok: true, status: 200, reason: 'ok' });
            await exerciseOne(service, isExplained);
          }
        }),
    };
  },
};

async function firstRow(db: Pick<SqlClient, 'execute'>, sql: string, args: InArgs): Promise<unknown[]> {
  return Array.from((await db.execute({ sql, args })).rows[0] ?? []);
}

async function expectValue(db: Pick<SqlClient, 'execute'>, key: string, value: unknown): Promise<void> {
  expectEqual((await firstRow(db, 'SELECT value FROM registers WHERE key = ?', [key]))[0], value);
}

async function expectFailure(call: Promise<unknown>, expected: RegExp): Promise<void> {
  try {
    await call;
  } catch (error) {
    if (error instanceof SqlError && expected.test(`${error.code} ${error.message}`)) return;
    throw error;
  }
  throw new Error(`a call succeeded that should have failed with ${expected}`);
}
