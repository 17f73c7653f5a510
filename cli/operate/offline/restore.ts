import { SERVICE_MEMBER } from '../../../src/raft/membership/configuration.ts';
import { type RestoredService, restoreService } from '../../../src/service/backup/restore-service.ts';
import { nodeStoragePlatform } from '../../../src/storage/disk/storage-platform.ts';
import { openBackup, readLayout } from '../../../src/storage/offline/backup-file.ts';
import { restorePrepared } from '../../../src/storage/offline/restore-backup.ts';
import { formatCounted } from '../../../src/tooling/quantities.ts';
import type { ArgumentsOf } from '../../command.ts';
import { type CliEnvironment, refuse } from '../../environment.ts';
import { type ExitCode, exitCode } from '../../exit-code.ts';
import { invalidOption } from '../../option-values.ts';
import { printableJson } from '../cluster/output.ts';
import type { restore } from './commands.ts';
import { floorOptionsOf, lockOptionProblems, preparationOf } from './lock-options.ts';
import { formatNewCluster } from './new-cluster.ts';
import { offlineCommand } from './offline-command.ts';
import { formatMigrations, restoredMigrations } from './restored-migrations.ts';
import { formatNewService, newMembersOf } from './service.ts';

/** `kontiki restore`: creates a new cluster from a backup. */
export async function restoreCommand(
  args: ArgumentsOf<typeof restore>,
  env: CliEnvironment,
): Promise<ExitCode> {
  const { backup, out, backend, shards } = args;
  const problems: string[] = [];
  const isService = args.service === true || (await mayBeOfService(backup));
  const members = newMembersOf(args.member, isService, env, problems);
  problems.push(...lockOptionProblems(args));
  if (args.others.length > 0 && !args.service)
    problems.push('too many arguments: several backups need --service');
  const isBackend = backend === 'files' || backend === 'level';
  if (!isBackend) problems.push(invalidOption('--backend', backend, 'files or level'));
  if (!/^\d+$/.test(shards)) problems.push(invalidOption('--shards', shards, '1 to 64'));
  if (!isBackend || problems.length > 0) return refuse(env, 'restore', problems, 'created');
  const settings = { backend, shards: Number(shards) } as const;
  return offlineCommand('restore', env, async (signal) => {
    const backups = [backup, ...args.others];
    const print = async (result: object, text: string): Promise<void> => {
      const migrations = await restoredMigrations({ backups, out, signal }, env);
      env.print(
        args.json ? `${printableJson({ ...result, migrations })}\n` : text + formatMigrations(migrations),
      );
    };
    if (isService) {
      const options = { backups, out, members, ...settings, signal };
      const service = await restoreService({ ...options, ...floorOptionsOf(args, env, signal) });
      await print(service, `${originOf(service)}\n${formatNewService(service, options)}`);
      return exitCode.ok;
    }
    const cluster = await restorePrepared(
      { backup, out, members, ...settings, signal },
      preparationOf(args, env, signal),
    );
    const { clusterId, index, term, size } = cluster.backup;
    const text =
      `Restored the state after entry ${index} (term ${term}) of cluster ${clusterId}, ${formatCounted(size, 'byte')}.\n` +
      formatNewCluster(cluster, { out, ...settings });
    await print(cluster, text);
    if (cluster.backup.configuration.voters.some(({ metadata }) => metadata?.[SERVICE_MEMBER]))
      env.printError(
        'This is one group of a service. For directories that start() opens, restore the backups of all its groups together, with --service.\n',
      );
    return exitCode.ok;
  });
}

/** A file that cannot be read counts too, so that the error names its problem, and not a missing `--member`. */
async function mayBeOfService(path: string): Promise<boolean> {
  try {
    const file = await openBackup(nodeStoragePlatform().disk, path);
    const { service, parts } = await readLayout(file, path).finally(() => file.close());
    return service !== null || parts.length === 0;
  } catch {
    return true;
  }
}

function originOf(service: RestoredService): string {
  return service.takenAt === null
    ? 'Restored backups of single groups. Any other group starts empty, and a job may be recorded as done without its writes.'
    : `Restored the backup of ${new Date(service.takenAt).toISOString()}.`;
}
