import { randomUUID } from 'node:crypto';
import { existsSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { basename } from 'node:path';
import { connect } from '../../../src/client/index.ts';
import { ReadFailed } from '../../../src/common/errors.ts';
import { writeNewService } from '../../../src/service/backup/new-service.ts';
import { loadDriver } from '../../../src/sqlite/database/driver-module.ts';
import { importWith } from '../../../src/sqlite/database/files.ts';
import { roleOf } from '../../../src/sqlite/database/statements.ts';
import { doubtAboutSql } from '../../../src/sqlite/files/doubtful-sql.ts';
import { parseSqlFile } from '../../../src/sqlite/files/sql-file.ts';
import {
  exportDatabase,
  type ResultSet,
  SqlClient,
  SqlError,
  type Value,
} from '../../../src/sqlite/index.ts';
import { statementsOf } from '../../../src/sqlite/rules/sql-text.ts';
import { RecoveryRefused } from '../../../src/storage/errors.ts';
import { writeNewCluster } from '../../../src/storage/offline/new-cluster.ts';
import { formatCounted } from '../../../src/tooling/quantities.ts';
import type { ArgumentsOf } from '../../command.ts';
import { type CliEnvironment, messageOf, refuse } from '../../environment.ts';
import { type ExitCode, exitCode } from '../../exit-code.ts';
import { readBytes } from '../../node-environment.ts';
import { adminCommand } from '../cluster/admin-command.ts';
import { withBackupFile } from '../cluster/backup-file.ts';
import { type ClusterContext, clusterCommand } from '../cluster/cluster-command.ts';
import { CommandFailed, InvalidInput } from '../cluster/failures.ts';
import { Output, printableJson, table } from '../cluster/output.ts';
import { formatNewCluster } from '../offline/new-cluster.ts';
import { offlineCommand } from '../offline/offline-command.ts';
import { formatNewService, newMembersOf } from '../offline/service.ts';
import type { sql, sqlExport, sqlImport } from './commands.ts';

const SCRIPT_BYTES_MAX = 256 * 2 ** 20;

export function sqlCommand(args: ArgumentsOf<typeof sql>, env: CliEnvironment): Promise<ExitCode> {
  const { statement, file } = args;
  const statements = Array.from(statementsOf(statement ?? ''), ({ text }) => text);
  const problems =
    (statements.length === 0) === (file === undefined) ? ['expected a statement or --file'] : [];
  return clusterCommand(
    'sql',
    args,
    env,
    async (context) => {
      const { output } = context;
      // Only a script may have its own BEGIN and COMMIT.
      const isScript = statements.some((text) => roleOf(text) === 'transaction');
      const script = file === undefined ? (isScript && statement) || null : readScript(file);
      const { db, close } = await findDatabase(context);
      try {
        let results: ResultSet[] = [];
        if (script !== null) await db.executeMultiple(script);
        else
          results =
            statements.length === 1
              ? [await db.execute(statements[0] as string)]
              : await db.batch(statements);
        output.result(
          results.map((result) => result.toJSON()),
          script === null ? results.flatMap(formatResult) : [`Ran ${file ?? 'the script'}.`],
        );
        return exitCode.ok;
      } catch (error) {
        if (!(error instanceof SqlError)) throw error;
        const message = file === undefined ? error.message : `${file}: ${error.message}`;
        throw new CommandFailed(error.extendedCode, message, { reason: 'sql-failed', cause: error });
      } finally {
        await close();
      }
    },
    { problems },
  );
}

interface Database {
  readonly db: SqlClient;
  close(): Promise<void>;
}

/** Without `--group`, the database is in the default group, or else in the group `sql`, where a service keeps it. */
async function findDatabase({ connection, output, signal }: ClusterContext): Promise<Database> {
  let found = await openDatabase(connection, signal);
  if (found === null && connection.group === undefined) {
    found = await openDatabase({ ...connection, group: 'sql' }, signal).catch((error: unknown) => {
      if (Object(error).reason === 'not-served') return null;
      throw error;
    });
    if (found !== null) output.note('Using the group sql of these members.');
  }
  if (found !== null) return found;
  throw new InvalidInput('the group does not run sqlDatabase: check --endpoints and --group');
}

/** Returns null if the group has another state machine. */
async function openDatabase(
  connection: ClusterContext['connection'],
  signal: AbortSignal,
): Promise<Database | null> {
  const client = connect<unknown, unknown, unknown, unknown>(connection);
  const db = new SqlClient(
    {
      propose: (command, options) => client.propose(command, { ...options, signal }),
      read: (query, options) => client.read(query, { ...options, signal }),
    },
    { intMode: 'bigint' },
  );
  const close = (): Promise<void> => {
    db.close();
    return client.close();
  };
  let isDatabase = false;
  try {
    // Read before any write, because a command that another state machine does not expect can stop its replicas.
    isDatabase = (await db.execute("SELECT 'sql'"))?.rows[0]?.[0] === 'sql';
  } catch (error) {
    const isOther =
      error instanceof ReadFailed ? error.reason === 'query-failed' : error instanceof TypeError;
    if (!isOther) throw error;
  } finally {
    if (!isDatabase) await close();
  }
  return isDatabase ? { db, close } : null;
}

function readScript(file: string): string {
  const { sql, problem } = parseSqlFile(readBytes(file, SCRIPT_BYTES_MAX));
  if (sql === undefined) throw new InvalidInput(`${file} ${problem}`);
  const doubt = doubtAboutSql(basename(file), sql);
  if (doubt !== null) throw new InvalidInput(`${file} ${doubt}`);
  return sql;
}

function formatResult({ columns, rows, rowsAffected }: ResultSet): string[] {
  if (columns.length === 0) return [`${formatCounted(rowsAffected, 'row')} changed.`];
  return table([columns, ...rows.map((row) => Array.from(row, formatValue))]);
}

function formatValue(value: Value): string {
  if (value instanceof ArrayBuffer) return `x'${Buffer.from(value).toString('hex')}'`;
  return typeof value === 'string' ? `'${value.replaceAll("'", "''")}'` : String(value ?? 'NULL');
}

export async function sqlImportCommand(
  args: ArgumentsOf<typeof sqlImport>,
  env: CliEnvironment,
): Promise<ExitCode> {
  const { file, out, driver, service = false, group = service ? 'sql' : undefined } = args;
  const problems = driverProblems(driver);
  const members = newMembersOf(args.member, service, env, problems);
  if (service && group !== 'sql') problems.push('--group: a service keeps its database in the group sql');
  const write: typeof writeNewCluster = service
    ? (state, layout) => writeNewService(layout, (add) => add(state))
    : writeNewCluster;
  if (problems.length > 0) return refuse(env, 'sql-import', problems, 'created');
  return offlineCommand('sql-import', env, async (signal) => {
    const cluster = await importWith(write, {
      file,
      out,
      members,
      group,
      driver,
      version: args.migrated === undefined ? undefined : Number(args.migrated),
      signal,
    });
    const layout = { out, backend: 'files', shards: 1 };
    const text = service
      ? formatNewService({ groups: [cluster] }, layout)
      : formatNewCluster(cluster, layout);
    env.print(args.json ? `${printableJson(cluster)}\n` : text);
    return exitCode.ok;
  });
}

export async function sqlExportCommand(
  args: ArgumentsOf<typeof sqlExport>,
  env: CliEnvironment,
): Promise<ExitCode> {
  const { file: out, backup, driver } = args;
  const problems = [...driverProblems(driver), ...(existsSync(out) ? [`${out} already exists`] : [])];
  if (problems.length > 0) return refuse(env, 'sql-export', problems, 'created');
  const exportFrom = async (path: string, signal: AbortSignal): Promise<ExitCode> => {
    await exportDatabase({ backup: path, out, driver, signal });
    new Output(env, args.json === true).result({ file: out }, [`Wrote ${out}.`]);
    return exitCode.ok;
  };
  if (backup !== undefined) return offlineCommand('sql-export', env, (signal) => exportFrom(backup, signal));
  return adminCommand('sql-export', args, env, async (admin, context) => {
    const [path, { signal }] = [`${out}.${randomUUID()}.backup`, context];
    try {
      await withBackupFile({ path, overwrite: false }, context, (save) => save(admin.backup({ signal })));
      return await exportFrom(path, signal);
    } catch (error) {
      throw error instanceof RecoveryRefused ? new InvalidInput(error.message) : error;
    } finally {
      await rm(path, { force: true });
    }
  });
}

function driverProblems(driver: string): string[] {
  try {
    loadDriver(driver);
    return [];
  } catch (error) {
    return [messageOf(error)];
  }
}
