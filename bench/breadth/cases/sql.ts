// The SQL database, beside its own driver on a local file.
import { RaftNode } from 'kontiki';
import { SqlClient, sqlDatabase } from 'kontiki/sqlite';
import type pg from 'pg';
import { connectSqlite, type RawConnection } from '../../support/sqlite-driver.ts';
import { startPostgres } from '../baselines.ts';
import { eachInterface, type Feature, loneNode } from '../interfaces.ts';
import { amount, atEnd, type Case, compare, compareSlow, type Work } from '../measure.ts';
import { columnsOf, fillStatement, range, SCHEMA, SQL_OPTIONS } from '../orders.ts';

/** The number of rows in the table. Those that a round inserts are deleted after it. */
const ROWS = 10_000;
/** A call that inserts this many rows can take a second. */
const SLOW_ROWS = 1000;
const TUPLE = '(NULL, ?, ?, ?, ?, ?, ?, ?)';
const INSERT = `INSERT INTO orders VALUES ${TUPLE}`;
const TRIM = `DELETE FROM orders WHERE id > ${ROWS}`;
const WRITE_BLOB = 'REPLACE INTO blobs VALUES (1, ?, ?)';

type Args = (string | number | Uint8Array)[];

/** The calls that the operations make. Kontiki and the driver each implement them. */
interface Database {
  execute(sql: string, args?: Args): unknown;
  batch(sql: string, rows: readonly Args[]): unknown;
  transactionOfBatch(sql: string, rows: readonly Args[]): unknown;
  script(text: string): unknown;
}

interface Operation {
  readonly operation: string;
  readonly sizes: readonly number[];
  readonly unit: string;
  readonly isInsert?: boolean;
  work(db: Database, size: number): Work;
}

const SQL: Feature<SqlClient> = {
  options: { sql: SQL_OPTIONS },
  ofService: (service) => service.sql,
  async openNode() {
    const stateMachine = sqlDatabase({ ...SQL_OPTIONS, directory: 'node-sql' });
    const node = await RaftNode.open({ ...loneNode(), stateMachine });
    await node.waitForLeader();
    return { api: new SqlClient(node), close: () => node.close() };
  },
};

function inserting(
  operation: string,
  sizes: readonly number[],
  insert: (db: Database, rows: Args[], call: number) => unknown,
): Operation {
  const work = (db: Database, size: number): Work => {
    const rows = range(size).map(columnsOf);
    return { run: (call) => insert(db, rows, call), finish: () => db.execute(TRIM) };
  };
  return { operation, sizes, unit: 'rows', isInsert: true, work };
}

function statement(operation: string, textOf: (size: number) => string, takesCall = false): Operation {
  const work = (db: Database, size: number): Work => ({
    run: (call) => db.execute(textOf(size), takesCall ? [call] : []),
  });
  return { operation, sizes: [100, ROWS], unit: 'rows', work };
}

const insertOfMany = (rows: readonly Args[]): string => INSERT + `, ${TUPLE}`.repeat(rows.length - 1);
const literal = (value: unknown): string => (typeof value === 'string' ? `'${value}'` : String(value));

const OPERATIONS: readonly Operation[] = [
  inserting('`batch()` of inserts', [10, 2000], (db, rows) => db.batch(INSERT, rows)),
  inserting('One `INSERT`', [10, 2000], (db, rows) => db.execute(insertOfMany(rows), rows.flat())),
  inserting('One `INSERT` with a new text', [10, 320], (db, rows, call) =>
    db.execute(insertOfMany(rows).replace('NULL', `NULL + ${call}`), rows.flat()),
  ),
  inserting('`transaction.batch()` of inserts', [10, 1000], (db, rows) =>
    db.transactionOfBatch(INSERT, rows),
  ),
  inserting('A script of inserts', [10, 2000], (db, rows, call) =>
    db.script(
      rows.map((row) => `INSERT INTO orders VALUES (NULL + ${call}, ${row.map(literal)});`).join('\n'),
    ),
  ),
  statement('`SELECT`', (size) => `SELECT * FROM orders LIMIT ${size}`),
  statement('`UPDATE`', (size) => `UPDATE orders SET note = 'note ' || ? WHERE id <= ${size}`, true),
  statement(
    '`UPDATE` with `datetime()`',
    (size) => `UPDATE orders SET note = datetime(createdAt / 1000 + ?, 'unixepoch') WHERE id <= ${size}`,
    true,
  ),
  {
    operation: 'Write a blob',
    sizes: [1, 1000],
    unit: 'kB',
    work(db, size) {
      const blob = Buffer.alloc(1000 * size, 'abc');
      // SQLite skips the pages that would not change.
      return { run: (call) => db.execute(WRITE_BLOB, [call, blob.fill(call % 256)]) };
    },
  },
  {
    operation: 'Read a blob',
    sizes: [1, 1000],
    unit: 'kB',
    work: (db, size) => ({
      prepare: () => db.execute(WRITE_BLOB, [0, Buffer.alloc(1000 * size, 'abc')]),
      run: () => db.execute('SELECT bytes FROM blobs WHERE id = 1'),
    }),
  },
];

export async function* timeCase(): Case {
  const connection = connectSqlite('plain.db');
  atEnd(() => connection.close());
  connection.exec(`PRAGMA journal_mode = WAL; PRAGMA synchronous = FULL; ${SCHEMA} ${fillStatement(ROWS)}`);
  const driver = localDatabase(connection);
  const postgres = await startPostgres(SCHEMA.replace('INTEGER PRIMARY', 'SERIAL PRIMARY'));
  for await (const { via, api } of eachInterface(SQL)) {
    const db = replicatedDatabase(api);
    await db.execute(fillStatement(ROWS));
    for (const { operation, sizes, unit, isInsert, work } of OPERATIONS)
      for (const size of sizes)
        yield* (isInsert && size >= SLOW_ROWS ? compareSlow : compare)(
          { operation, via, input: amount(size, unit), baseline: 'the driver' },
          work(db, size),
          work(driver, size),
        );
    yield* timeTransactions(via, api, postgres);
  }
}

/** Each call of a transaction is a round trip, which a local driver does not make. The baseline is therefore Postgres. */
async function* timeTransactions(via: string, client: SqlClient, postgres: pg.Client | null): Case {
  for (const size of [10, SLOW_ROWS]) {
    const rows = range(size).map(columnsOf);
    yield* (size >= SLOW_ROWS ? compareSlow : compare)(
      {
        operation: 'A transaction of single inserts',
        via,
        input: amount(size, 'rows'),
        baseline: 'Postgres',
      },
      {
        async run() {
          const transaction = await client.transaction();
          for (const args of rows) await transaction.execute({ sql: INSERT, args });
          await transaction.commit();
        },
        finish: () => client.execute(TRIM),
      },
      postgres && {
        async run() {
          await postgres.query('BEGIN');
          for (const args of rows)
            await postgres.query('INSERT INTO orders VALUES (DEFAULT, $1, $2, $3, $4, $5, $6, $7)', args);
          await postgres.query('COMMIT');
        },
      },
    );
  }
}

function replicatedDatabase(client: SqlClient): Database {
  return {
    execute: (sql, args = []) => client.execute(sql, args),
    batch: (sql, rows) => client.batch(rows.map((args) => ({ sql, args }))),
    async transactionOfBatch(sql, rows) {
      const transaction = await client.transaction();
      await transaction.batch(rows.map((args) => ({ sql, args })));
      await transaction.commit();
    },
    script: (text) => client.executeMultiple(text),
  };
}

function localDatabase(connection: RawConnection): Database {
  const batch = (sql: string, rows: readonly Args[]): void => {
    const prepared = connection.prepare(sql);
    connection.exec('BEGIN');
    for (const args of rows) prepared.run(...args);
    connection.exec('COMMIT');
  };
  return {
    execute: (sql, args = []) => connection.prepare(sql)[sql.startsWith('SELECT') ? 'all' : 'run'](...args),
    batch,
    transactionOfBatch: batch,
    script: (text) => connection.exec(`BEGIN; ${text} COMMIT`),
  };
}
