import { type AdminActivationOptions, activateVersion } from '../../../src/client/admin/activation.ts';
import type { Admin } from '../../../src/client/index.ts';
import type { MigrationProgress, TrialReport } from '../../../src/common/admin/migration-progress.ts';
import { VERSION_MAX } from '../../../src/storage/library-format.ts';
import { formatCount, formatCounted, formatWall } from '../../../src/tooling/quantities.ts';
import type { ArgumentsOf } from '../../command.ts';
import type { CliEnvironment } from '../../environment.ts';
import { type ExitCode, exitCode } from '../../exit-code.ts';
import { integerOption } from '../../option-values.ts';
import { adminCommand, groupCallerFor } from './admin-command.ts';
import { awaitSnapshots, changeoverAt, checkAgreement, surveyMembers } from './changeover.ts';
import type { ClusterContext } from './cluster-command.ts';
import type { upgrade } from './commands.ts';
import { formatBytes } from './formats.ts';
import { activateFormat, startJournal } from './migrations.ts';

/** A dry run that takes longer than this advises a timer. */
const PAUSE_MS_MAX = 1000;

/** `kontiki upgrade`: activates a version, a journal or a command format. */
export function upgradeCommand(args: ArgumentsOf<typeof upgrade>, env: CliEnvironment): Promise<ExitCode> {
  const problems: string[] = [];
  const format =
    args.commandFormat === undefined
      ? undefined
      : integerOption('--command-format', args.commandFormat, 1, VERSION_MAX, problems);
  if (format !== undefined && args.journal) problems.push('run --journal first, and then --command-format');
  if (args.version === undefined && !args.journal && args.commandFormat === undefined)
    problems.push("missing required argument 'version'");
  const version =
    args.version === undefined ? undefined : integerOption('version', args.version, 1, VERSION_MAX, problems);
  return adminCommand(
    'upgrade',
    args,
    env,
    async (admin, context) => {
      const { dryRun = false } = args;
      if (format !== undefined)
        return activateFormat(admin, context, version, { commandFormat: format, dryRun });
      if (args.journal || version === undefined) return startJournal(admin, context, version, dryRun);
      return upgradeTo(admin, context, version, { dryRun, stamps: args.stamps });
    },
    problems,
  );
}

async function upgradeTo(
  admin: Admin,
  context: ClusterContext,
  version: number,
  { dryRun, stamps }: { readonly dryRun: boolean; readonly stamps: boolean | undefined },
): Promise<ExitCode> {
  const { output } = context;
  const members = await surveyMembers(admin, context);
  const changeover = changeoverAt(version, members);
  const checked = changeover === 'check' ? await checkAgreement(admin, context) : exitCode.ok;
  if (checked !== exitCode.ok) return checked;
  output.step(`${dryRun ? 'trying' : 'activating'} version ${version}`);
  const trial = await activateWatching(context, version, { dryRun, stamps });
  const actives = members.flatMap(({ status }) => status?.versions.active ?? []);
  const earlier = actives.find(
    ({ stateMachine, stamped }) => stateMachine >= version && (stamped || !stamps),
  );
  if (earlier !== undefined)
    output.note(`Version ${earlier.stateMachine} was already active, so no migration has run.`);
  if (dryRun)
    output.result({ version, dryRun, ...trial }, [
      `Version ${version} passed the dry run. Nothing was changed.`,
      ...(trial ? describeTrial(trial) : []),
    ]);
  else if (changeover !== null) return awaitSnapshots(version, admin, context);
  else output.result({ version }, [`Version ${version} is active${stamps ? ', with stamps' : ''}.`]);
  return exitCode.ok;
}

function activateWatching(
  { connection, output, signal }: ClusterContext,
  version: number,
  options: AdminActivationOptions,
): Promise<TrialReport | undefined> {
  const caller = groupCallerFor(connection);
  const watcher = {
    waits: connection.requestTimeoutMs === undefined,
    onProgress: (progress: MigrationProgress) =>
      output.progress(() => `version ${version}: ${describeProgress(progress)}`),
  };
  return activateVersion(caller, version, { ...options, signal }, watcher).finally(() => caller.close());
}

function describeProgress(progress: MigrationProgress): string {
  if (progress.phase === 'trial')
    return `the migration has read ${formatCounted(progress.rowsRead, 'row')}, and written ${formatCount(progress.rowsWritten)}`;
  const bytes = formatBytes(progress.bytes);
  return progress.phase === 'replication'
    ? `${bytes} of the migration's writes are replicated`
    : `${bytes} of the migration's writes remain to be applied`;
}

function describeTrial({ rowsRead, rowsWritten, trialMs }: TrialReport): string[] {
  const summary = `The migration read ${formatCounted(rowsRead, 'row')} and wrote ${formatCount(rowsWritten)} in ${formatWall(trialMs)}.`;
  if (trialMs <= PAUSE_MS_MAX) return [summary];
  return [
    summary,
    'At the activation, all calls wait that long, and again while the members apply the writes.',
    'To avoid that, change the rows with a timer: see docs/guide/upgrades.md#change-a-large-table.',
  ];
}
