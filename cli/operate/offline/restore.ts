import { SERVICE_MEMBER } from '../../../src/raft/membership/configuration.ts';
import { type RestoredService, restoreSources } from '../../../src/service/backup/restore-service.ts';
import { nodeStoragePlatform } from '../../../src/storage/disk/storage-platform.ts';
import {
  type BackupSource,
  openBackup,
  readLayout,
  withBackupGroups,
} from '../../../src/storage/offline/backup-file.ts';
import type { NewMember } from '../../../src/storage/offline/new-members.ts';
import { restoreSource } from '../../../src/storage/offline/restore-backup.ts';
import { formatCounted } from '../../../src/tooling/quantities.ts';
import type { ArgumentsOf } from '../../command.ts';
import { type CliEnvironment, refuse } from '../../environment.ts';
import { type ExitCode, exitCode } from '../../exit-code.ts';
import { invalidOption } from '../../option-values.ts';
import { Output, printableJson } from '../cluster/output.ts';
import { type OpenedBackup, openBackupOrMoment } from '../past/open-backup.ts';
import type { restore } from './commands.ts';
import { floorOptionsOf, lockOptionProblems, preparationOf } from './lock-options.ts';
import { formatNewCluster } from './new-cluster.ts';
import { offlineCommand } from './offline-command.ts';
import { formatMigrations, restoredMigrations } from './restored-migrations.ts';
import { formatNewService, newMembersOf } from './service.ts';

type Arguments = ArgumentsOf<typeof restore>;

/** `kontiki restore`: creates a new cluster from a backup, or from a moment of an archive. */
export function restoreCommand(args: Arguments, env: CliEnvironment): Promise<ExitCode> {
  const output = new Output(env, args.json === true);
  return offlineCommand('restore', env, async (signal) => {
    const opened = await openBackupOrMoment(args.backup, args, { output, signal });
    const isService =
      args.service === true || (opened.moment?.base.isService ?? (await mayBeOfService(args.backup)));
    const problems = sourceProblems(args, opened);
    const layout = layoutOf(args, isService, env, problems);
    if (problems.length > 0) return refuse(env, 'restore', problems, 'created');
    const { disk } = nodeStoragePlatform();
    const others = args.others.map(
      (path): BackupSource =>
        (use) =>
          withBackupGroups(disk, path, signal, use),
    );
    const sources = [opened.source, ...others];
    const restoring = { args, env, opened, sources, layout: { ...layout, signal } };
    const { result, text } = await (isService ? restoreAllGroups(restoring) : restoreOneGroup(restoring));
    const migrations = await restoredMigrations(sources, args.out, env);
    const moment = opened.moment && { moment: new Date(opened.moment.date) };
    output.clearProgress();
    env.print(
      args.json
        ? `${printableJson({ ...result, ...moment, migrations })}\n`
        : text + formatMigrations(migrations),
    );
    return exitCode.ok;
  }).finally(() => output.clearProgress());
}

function sourceProblems({ others, service, clusterId }: Arguments, { moment }: OpenedBackup): string[] {
  if (moment !== null) return others.length > 0 ? ['too many arguments: an archive has all groups'] : [];
  return [
    ...(others.length > 0 && !service ? ['too many arguments: several backups need --service'] : []),
    ...(clusterId === undefined
      ? []
      : ['--cluster-id: expected an archive, because a backup has only one cluster']),
  ];
}

interface Layout {
  readonly out: string;
  readonly members: readonly NewMember[];
  readonly backend: 'files' | 'level';
  readonly shards: number;
}

function layoutOf(args: Arguments, isService: boolean, env: CliEnvironment, problems: string[]): Layout {
  const { out, backend, shards } = args;
  const members = newMembersOf(args.member, isService, env, problems);
  problems.push(...lockOptionProblems(args));
  if (backend !== 'files' && backend !== 'level')
    problems.push(invalidOption('--backend', backend, 'files or level'));
  if (!/^\d+$/.test(shards)) problems.push(invalidOption('--shards', shards, '1 to 64'));
  return { out, members, backend: backend as Layout['backend'], shards: Number(shards) };
}

interface Restoring {
  readonly args: Arguments;
  readonly env: CliEnvironment;
  readonly opened: OpenedBackup;
  readonly sources: readonly BackupSource[];
  readonly layout: Layout & { readonly signal: AbortSignal };
}

async function restoreAllGroups({
  args,
  env,
  opened,
  sources,
  layout,
}: Restoring): Promise<{ result: object; text: string }> {
  const service = await restoreSources(sources, { ...layout, ...floorOptionsOf(args, env, layout.signal) });
  return { result: service, text: `${originOf(service, opened)}\n${formatNewService(service, layout)}` };
}

async function restoreOneGroup({
  args,
  env,
  opened,
  layout,
}: Restoring): Promise<{ result: object; text: string }> {
  const prepare = preparationOf(args, env, layout.signal);
  const cluster = await restoreSource(opened.source, { ...layout, backup: args.backup }, prepare);
  const { clusterId, size, configuration } = cluster.backup;
  const { index, term } = opened.moment?.ends[0] ?? cluster.backup;
  if (configuration.voters.some(({ metadata }) => metadata?.[SERVICE_MEMBER]))
    env.printError(
      'This is one group of a service. For directories that start() opens, restore the backups of all its groups together, with --service.\n',
    );
  const text = `Restored the state after entry ${index} (term ${term}) of cluster ${clusterId}, ${formatCounted(size, 'byte')}.\n`;
  return { result: cluster, text: text + formatNewCluster(cluster, layout) };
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

function originOf(service: RestoredService, { moment }: OpenedBackup): string {
  return service.takenAt === null
    ? 'Restored backups of single groups. Any other group starts empty, and a job may be recorded as done without its writes.'
    : `Restored the ${moment ? 'moment' : 'backup'} of ${new Date(service.takenAt).toISOString()}.`;
}
