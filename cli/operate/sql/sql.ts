import { randomUUID } from 'node:crypto';
import { existsSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { connect } from '../../../src/client/index.ts';
import { ReadFailed } from '../../../src/common/errors.ts';
import { loadDriver } from '../../../src/sqlite/database/driver-module.ts';
import { roleOf } from '../../../src/sqlite/database/statements.ts';
import { parseSqlFile } from '../../../src/sqlite/files/sql-file.ts';
import {
  exportDatabase,
  importDatabase,
  type ResultSet,
  SqlClient,
  SqlError,
  type Value,
} from '../../../src/sqlite/index.ts';
import { statementsOf } from '../../../src/sqlite/rules/sql-text.ts';
import { RecoveryRefused } from '../../../src/storage/errors.ts';
import { formatCounted } from '../../../src/tooling/quantities.ts';
import type { ArgumentsOf } from '../../command.ts';
import { type CliEnvironment, messageOf, refuse } from '../../environment.ts';
import { type ExitCode, exitCode } from '../../exit-code.ts';
import { readBytes } from '../../node-environment.ts';
import { adminCommand } from '../cluster/admin-command.ts';
import { withBackupFile } from '../cluster/backup-file.ts';
import { clusterCommand } from '../cluster/cluster-command.ts';
import { CommandFailed, InvalidInput } from '../cluster/failures.ts';
import { Output, printableJson, table } from '../cluster/output.ts';
import { formatNewCluster, parseMembers } from '../offline/new-cluster.ts';
import { offlineCommand } from '../offline/offline-command.ts';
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
    async ({ connection, output, signal }) => {
      // Only a script may have its own BEGIN and COMMIT.
      const isScript = statements.some((text) => roleOf(text) === 'transaction');
      const script = file === undefined ? (isScript && statement) || null : readScript(file);
      const client = connect<unknown, unknown, unknown, unknown>(connection);
      const db = new SqlClient(
        {
          propose: (command, options) => client.propose(command, { ...options, signal }),
          read: (query, options) => client.read(query, { ...options, signal }),
        },
        { intMode: 'bigint' },
      );
      try {
        // Read before any write, because a command that another state machine does not expect can stop its replicas.
        const probe = await db.execute("SELECT 'sql'").catch((error: unknown) => {
          const isOther =
            error instanceof ReadFailed ? error.reason === 'query-failed' : error instanceof TypeError;
          if (!isOther) throw error;
        });
        if (probe?.rows[0]?.[0] !== 'sql')
          throw new InvalidInput(
            'the group does not run sqlDatabase: check --endpoints and --group (a service needs --group sql)',
          );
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
        db.close();
        await client.close();
      }
    },
    { problems },
  );
}

function readScript(file: string): string {
  const { sql, problem } = parseSqlFile(readBytes(file, SCRIPT_BYTES_MAX));
  if (sql === undefined) throw new InvalidInput(`${file} ${problem}`);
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
  const { file, out, group, driver } = args;
  const problems = driverProblems(driver);
  const members = parseMembers(args.member, problems);
  if (problems.length > 0) return refuse(env, 'sql-import', problems, 'created');
  return offlineCommand('sql-import', env, async (signal) => {
    const cluster = await importDatabase({
      file,
      out,
      members,
      group,
      driver,
      version: args.migrated === undefined ? undefined : Number(args.migrated),
      signal,
    });
    env.print(
      args.json
        ? `${printableJson(cluster)}\n`
        : formatNewCluster(cluster, { out, backend: 'files', shards: 1 }),
    );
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
