import { createWriteStream } from 'node:fs';
import { join } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { type ApplyMeta, hooks, RaftNode, type Stamp, type StampHooks } from 'kontiki';
import type { JobHandler, JobOptions, JobRun, Mirror } from 'kontiki/coordination';
import { type MemberModule, type Service, type ServiceOptions, start } from 'kontiki/service';
import {
  exportDatabase,
  type InStatement,
  importDatabase,
  type ResultSet,
  readMigrations,
  type SqlClient,
  type SqlCommand,
  type SqlDatabaseOptions,
  SqlError,
  type SqlQuery,
  type SqlTransaction,
  sqlDatabase,
} from 'kontiki/sqlite';
import { fileStorage } from 'kontiki/storage';
import { memoryNetwork } from 'kontiki/transport';

// A shop as a user of 0.3.0 writes it, once on the service and once on a node of its own.

const stamps: StampHooks = { mode: 'required' };
const module: MemberModule = {
  machine: () => ({
    stateMachine: {
      apply: (_: unknown, { stamp }: ApplyMeta): Stamp['time'] | undefined => stamp?.time,
      query: () => null,
      [hooks]: { stamps },
    },
  }),
  node: (group) => ({ requestTimeoutMs: group === 'sql' ? 60_000 : 30_000 }),
};

export function startShop(directory: string, sql: ServiceOptions['sql']): Promise<Service<number>> {
  return start<number>({
    directory,
    sql,
    module,
    thread: 'main',
    allowStandalone: true,
    coordinator: { owner: 'shop' },
  });
}

export async function countVisit({ kv }: Service<number>): Promise<Mirror<number>> {
  await kv.update('visits/home', (count = 0) => count + 1);
  return kv.mirror('visits/');
}

/** Runs a job whose first attempt fails, and returns the second. */
export async function report({ jobs, kv }: Service<number>, problems: string[]): Promise<JobRun> {
  const options: JobOptions = {
    catchUpMax: 1000,
    overlap: 'wait',
    retriesMax: 1,
    retryDelayMs: 10,
    onError: ({ code, job, reason }) => problems.push(`${code} ${job} ${reason}`),
  };
  const run = await new Promise<JobRun>((resolve) => {
    const handler: JobHandler = async (run) => {
      if (problems.length === 0) throw new Error('the printer is off');
      await kv.put('report', run.token, { ifLock: run.lock });
      resolve(run);
    };
    jobs.schedule('report', 200, handler, options);
  });
  for (const job of jobs.list()) await job.stop();
  return run;
}

/** Returns the id of the new item, or the code of the error. */
export async function addItem(sql: SqlClient, name: string): Promise<bigint | string | undefined> {
  const statement: InStatement = { sql: 'INSERT INTO items (name, price) VALUES (:name, 5)', args: { name } };
  const transaction: SqlTransaction = await sql.transaction('write');
  try {
    const result: ResultSet = await transaction.execute(statement);
    await transaction.commit();
    return result.lastInsertRowid;
  } catch (error) {
    if (error instanceof SqlError) return error.code;
    throw error;
  } finally {
    await transaction.rollback();
  }
}

export type DatabaseNode = RaftNode<SqlCommand, unknown, SqlQuery, unknown>;
const members = [{ id: 'n1', address: 'n1:1' }];

export async function openDatabase(directory: string, folder: string, driver: string): Promise<DatabaseNode> {
  const migrations: string[] = readMigrations(folder);
  const options: SqlDatabaseOptions = {
    directory: join(directory, 'state'),
    migrations,
    driver,
    queryTimeoutMs: 60_000,
    queryProcessesMax: 1,
  };
  const node = await RaftNode.open({
    id: 'n1',
    bootstrap: { members },
    storage: fileStorage({ directory: join(directory, 'n1') }),
    transport: memoryNetwork().transport('n1:1'),
    stateMachine: sqlDatabase(options),
  });
  await node.ready();
  return node;
}

/** Makes a new cluster in `out` from a plain SQLite file that has had `version` migrations. */
export async function copyDatabase(
  node: DatabaseNode,
  out: string,
  version: number,
  driver: string,
): Promise<void> {
  const [backup, file] = [`${out}.backup`, `${out}.sqlite`];
  await pipeline(node.backup(), createWriteStream(backup));
  await exportDatabase({ backup, out: file, driver });
  await importDatabase({ file, out, members, version, driver });
}
