import { randomUUID } from 'node:crypto';
import { existsSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { withReplayedSql } from '../../../src/service/archive/replay-sql.ts';
import { type DatabaseSource, databaseIn, exportWith } from '../../../src/sqlite/database/files.ts';
import { RecoveryRefused } from '../../../src/storage/errors.ts';
import type { VerifiedBackup, VerifiedFile } from '../../../src/storage/offline/backup-file.ts';
import { formatCount } from '../../../src/tooling/quantities.ts';
import type { ArgumentsOf } from '../../command.ts';
import { type CliEnvironment, refuse } from '../../environment.ts';
import { type ExitCode, exitCode } from '../../exit-code.ts';
import { adminCommand } from '../cluster/admin-command.ts';
import { DASH_AS_FILE, withBackupFile } from '../cluster/backup-file.ts';
import { Output } from '../cluster/output.ts';
import { offlineCommand } from '../offline/offline-command.ts';
import { AT_NEEDS_ARCHIVE, asInput, openBackupOrMoment } from '../past/open-backup.ts';
import type { sqlExport } from './commands.ts';
import { driverProblems } from './driver-option.ts';

type Arguments = ArgumentsOf<typeof sqlExport>;

export async function sqlExportCommand(args: Arguments, env: CliEnvironment): Promise<ExitCode> {
  const { file: out, backup, driver } = args;
  const problems = [...driverProblems(driver), ...(existsSync(out) ? [`${out} already exists`] : [])];
  if (out === '-') problems.push(DASH_AS_FILE);
  if (args.at !== undefined && backup === undefined) problems.push(AT_NEEDS_ARCHIVE);
  if (problems.length > 0) return refuse(env, 'sql-export', problems, 'created');
  if (backup !== undefined)
    return offlineCommand('sql-export', env, (signal) => exportFrom(backup, args, env, signal));
  return adminCommand('sql-export', args, env, async (admin, context) => {
    const [path, { signal }] = [`${out}.${randomUUID()}.backup`, context];
    try {
      await withBackupFile({ path, overwrite: false, isTemporary: true }, context, (save) =>
        save(admin.backup({ signal })),
      );
      return await exportFrom(path, { file: out, driver, json: args.json }, env, signal);
    } catch (error) {
      throw asInput(error);
    } finally {
      await rm(path, { force: true });
    }
  });
}

type Request = Pick<Arguments, 'file' | 'driver' | 'json'> &
  Partial<Pick<Arguments, 'at' | 'clusterId' | 'group'>>;

async function exportFrom(
  path: string,
  request: Request,
  env: CliEnvironment,
  signal: AbortSignal,
): Promise<ExitCode> {
  const { file: out, driver } = request;
  const output = new Output(env, request.json === true);
  const warn = (message: string): void => output.note(`Warning: ${message}.`);
  const { source, moment } = await openBackupOrMoment(path, request, { output, signal });
  const database: DatabaseSource = (scratch, use) =>
    source((file) => {
      const found = requestedDatabase(file, path, request);
      const recorded = moment?.base.groups.find(({ group }) => group === found.header.group)?.environment;
      const onOpened = (own: string | undefined): void => {
        if (own !== recorded)
          warn(`the members ran ${recorded}, but this replay runs ${own}, so its results can differ`);
      };
      const onProgress = (applied: number, all: number): void =>
        output.progress(() => `replayed ${formatCount(applied)} of ${formatCount(all)} entries`);
      return withReplayedSql(found, { scratch, driver, signal, onOpened, onProgress }, use);
    });
  await exportWith({ backup: path, out, driver, signal }, database, warn).finally(() =>
    output.clearProgress(),
  );
  output.result({ file: out, ...(moment && { moment: new Date(moment.date) }) }, [`Wrote ${out}.`]);
  return exitCode.ok;
}

/** @throws RecoveryRefused if the backup is not of the cluster or the group that the flags name. */
function requestedDatabase(file: VerifiedFile, path: string, { clusterId, group }: Request): VerifiedBackup {
  const found = databaseIn(file, path);
  const { header } = found;
  const isOfCluster =
    clusterId === undefined || file.groups.some((one) => one.header.clusterId === clusterId);
  if (isOfCluster && (group ?? header.group) === header.group) return found;
  throw new RecoveryRefused(
    'wrong-options',
    `${path} has the group ${header.group} of cluster ${header.clusterId}: check the file, --group and --cluster-id`,
  );
}
