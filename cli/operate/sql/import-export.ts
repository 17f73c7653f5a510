import { randomUUID } from 'node:crypto';
import { existsSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { writeNewService } from '../../../src/service/backup/new-service.ts';
import { loadDriver } from '../../../src/sqlite/database/driver-module.ts';
import { exportWith, importWith } from '../../../src/sqlite/database/files.ts';
import { nodeStoragePlatform } from '../../../src/storage/disk/storage-platform.ts';
import { RecoveryRefused } from '../../../src/storage/errors.ts';
import { openBackup, readLayout } from '../../../src/storage/offline/backup-file.ts';
import { writeNewCluster } from '../../../src/storage/offline/new-cluster.ts';
import { formatCounted } from '../../../src/tooling/quantities.ts';
import type { ArgumentsOf } from '../../command.ts';
import { type CliEnvironment, messageOf, refuse } from '../../environment.ts';
import { type ExitCode, exitCode } from '../../exit-code.ts';
import { adminCommand } from '../cluster/admin-command.ts';
import { DASH_AS_FILE, withBackupFile } from '../cluster/backup-file.ts';
import { InvalidInput } from '../cluster/failures.ts';
import { Output, printableJson } from '../cluster/output.ts';
import { formatNewCluster } from '../offline/new-cluster.ts';
import { offlineCommand } from '../offline/offline-command.ts';
import { formatNewService, newMembersOf } from '../offline/service.ts';
import type { sqlExport, sqlImport } from './commands.ts';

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
    const cluster = await importWith(
      write,
      {
        file,
        out,
        members,
        group,
        driver,
        version: args.migrated === undefined ? undefined : Number(args.migrated),
        signal,
      },
      ({ source, count }) =>
        env.printError(`By its ${source}, the file has had ${formatCounted(count, 'migration')}.\n`),
    );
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
  if (out === '-') problems.push(DASH_AS_FILE);
  if (problems.length > 0) return refuse(env, 'sql-export', problems, 'created');
  const exportFrom = async (path: string, signal: AbortSignal): Promise<ExitCode> => {
    const output = new Output(env, args.json === true);
    await exportWith({ backup: path, out, driver, signal }, (message) => output.note(`Warning: ${message}.`));
    output.result({ file: out }, [`Wrote ${out}.`]);
    return exitCode.ok;
  };
  if (backup !== undefined)
    return offlineCommand('sql-export', env, async (signal) => {
      await refuseOtherBackup(backup, args);
      return exportFrom(backup, signal);
    });
  return adminCommand('sql-export', args, env, async (admin, context) => {
    const [path, { signal }] = [`${out}.${randomUUID()}.backup`, context];
    try {
      await withBackupFile({ path, overwrite: false, isTemporary: true }, context, (save) =>
        save(admin.backup({ signal })),
      );
      return await exportFrom(path, signal);
    } catch (error) {
      throw error instanceof RecoveryRefused ? new InvalidInput(error.message) : error;
    } finally {
      await rm(path, { force: true });
    }
  });
}

/** @throws RecoveryRefused if the backup is not of the cluster or the group that the flags name. */
async function refuseOtherBackup(
  path: string,
  { clusterId, group }: ArgumentsOf<typeof sqlExport>,
): Promise<void> {
  const file = await openBackup(nodeStoragePlatform().disk, path);
  const { service, parts } = await readLayout(file, path).finally(() => file.close());
  const exported = parts.find(({ header }) => service === null || header.group === 'sql')?.header;
  // The export itself explains a file without a database.
  if (exported === undefined) return;
  const isOfCluster = clusterId === undefined || parts.some(({ header }) => header.clusterId === clusterId);
  if (isOfCluster && (group ?? exported.group) === exported.group) return;
  throw new RecoveryRefused(
    'wrong-options',
    `${path} has the group ${exported.group} of cluster ${exported.clusterId}: check the file, --group and --cluster-id`,
  );
}

function driverProblems(driver: string): string[] {
  try {
    loadDriver(driver);
    return [];
  } catch (error) {
    return [messageOf(error)];
  }
}
