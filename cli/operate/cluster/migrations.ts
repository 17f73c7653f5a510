import type { Admin } from '../../../src/client/index.ts';
import { table } from '../../../src/tooling/table.ts';
import type { ArgumentsOf } from '../../command.ts';
import type { CliEnvironment } from '../../environment.ts';
import { type ExitCode, exitCode } from '../../exit-code.ts';
import { adminCommand } from './admin-command.ts';
import { type ClusterContext, DEPLOY_WAIT_MS, pause } from './cluster-command.ts';
import { clusterViewOf } from './cluster-view.ts';
import type { migrations } from './commands.ts';
import { withGroup } from './diagnosis/diagnosis.ts';
import {
  describeDifferences,
  migrationWarnings,
  type PendingMigration,
  pendingMigrations,
} from './diagnosis/migration-findings.ts';
import { InvalidInput } from './failures.ts';
import { STATUS_TIMEOUT_MS } from './status-report.ts';

interface MigrationList {
  readonly version: number;
  readonly journal: string;
  readonly applied: readonly { readonly name: string; readonly isVerified: boolean }[];
  readonly pending: readonly PendingMigration[];
  readonly warnings: readonly string[];
}

interface Survey {
  readonly list: MigrationList;
  /** The members that did not answer, or have not applied all that another has. */
  readonly behind: readonly string[];
  /** The version whose trial has failed on the leader. */
  readonly failed: number | undefined;
}

const POLL_MS = 500;

/** `kontiki migrations`: lists the applied and the pending migrations. */
export function migrationsCommand(
  args: ArgumentsOf<typeof migrations>,
  env: CliEnvironment,
): Promise<ExitCode> {
  return adminCommand('migrations', args, env, async (admin, context) => {
    const { output, connection } = context;
    const found = await (args.wait ? waitForMigrations(admin, context) : survey(admin, context));
    if (found === null) return unavailable(context);
    const { list, failed } = found;
    output.result(list, [...formatList(list), ...list.warnings.flatMap((warning) => ['', warning])]);
    const awaited = args.wait ? awaitedIn(found) : null;
    if (awaited === null) return exitCode.ok;
    if (failed === undefined) {
      output.note(`Timed out while waiting for ${awaited}.`);
      return exitCode.unavailable;
    }
    const advice = `A migration has failed. Correct its file and deploy again, or correct the data and run \`kontiki upgrade ${failed}\`.`;
    output.note(withGroup(advice, connection.group));
    return exitCode.degraded;
  });
}

/** Returns the survey that shows success or a failure, or else the last one before the timeout. */
async function waitForMigrations(admin: Admin, context: ClusterContext): Promise<Survey | null> {
  const { clock, connection, output } = context;
  const deadline = clock.now() + (connection.requestTimeoutMs ?? DEPLOY_WAIT_MS);
  for (let shown: string | null = null; ; await pause(POLL_MS, context)) {
    const found = await survey(admin, context, STATUS_TIMEOUT_MS);
    const awaited = found === null ? 'an answer' : awaitedIn(found);
    if (awaited === null || found?.failed !== undefined || clock.now() >= deadline) return found;
    if (awaited !== shown) output.step(`waiting for ${awaited}`);
    shown = awaited;
  }
}

/** A member that does not answer may be restarting with a migration that no other member has yet. */
function awaitedIn({
  list: {
    pending: [next],
  },
  behind,
}: Survey): string | null {
  if (next !== undefined) return `${next.name}: ${describeDifferences(next) || 'every member has it'}`;
  return behind.length === 0 ? null : `${behind.join(', ')} to answer and catch up`;
}

/** `kontiki upgrade --journal`: records the applied migrations of a database that only counts them. */
export async function startJournal(
  admin: Admin,
  context: ClusterContext,
  wanted: number | undefined,
  dryRun: boolean,
): Promise<ExitCode> {
  const { output, signal } = context;
  const list = (await survey(admin, context))?.list;
  if (list === undefined) return unavailable(context);
  const version = wanted ?? list.version;
  output.step(`${dryRun ? 'checking' : 'recording'} the applied migrations`);
  await admin.activateVersion(version, { signal, dryRun, journal: true });
  const outcome = dryRun
    ? 'The journal would begin with these applied migrations. Nothing was changed.'
    : 'The journal begins with these applied migrations. Each member now takes a snapshot.';
  output.result({ version, dryRun, applied: list.applied, pending: list.pending }, [
    ...formatList(list),
    '',
    list.journal === 'active' ? 'The database already has a journal.' : outcome,
  ]);
  return exitCode.ok;
}

/** `kontiki upgrade --command-format`. The version defaults to the active one. */
export async function activateFormat(
  admin: Admin,
  context: ClusterContext,
  wanted: number | undefined,
  options: { readonly commandFormat: number; readonly dryRun: boolean },
): Promise<ExitCode> {
  const { commandFormat, dryRun } = options;
  const version = wanted ?? (await survey(admin, context))?.list.version;
  if (version === undefined) return unavailable(context);
  context.output.step(`${dryRun ? 'checking' : 'activating'} command format ${commandFormat}`);
  await admin.activateVersion(version, { signal: context.signal, ...options });
  const outcome = dryRun ? 'passed the dry run. Nothing was changed' : 'is active';
  context.output.result({ version, ...options }, [`Command format ${commandFormat} ${outcome}.`]);
  return exitCode.ok;
}

async function survey(
  admin: Admin,
  { connection, signal }: ClusterContext,
  timeoutMs = connection.requestTimeoutMs ?? STATUS_TIMEOUT_MS,
): Promise<Survey | null> {
  const view = clusterViewOf(await admin.status({ signal, timeoutMs }));
  if (view.reference === null) return null;
  const members = view.members.filter(({ membership }) => membership !== 'none');
  const versions = [view.reference, ...members.map(({ status }) => status)].find(
    (one) => one?.versions.migrations,
  )?.versions;
  if (versions?.migrations === undefined)
    throw new InvalidInput('the group has no SQLite database: check --group');
  const { journal, applied } = versions.migrations;
  const failures = members.flatMap(({ id, status }) => {
    const message = status?.versions.failedTrial?.message;
    return message === undefined ? [] : `On ${id}: ${message}.`;
  });
  const warnings = [...failures, ...migrationWarnings(members)].map((text) =>
    withGroup(text, connection.group),
  );
  const version = versions.active.stateMachine;
  return {
    list: { version, journal, applied, pending: pendingMigrations(members), warnings },
    behind: members
      .filter(({ status }) => status?.versions.migrations?.applied.length !== applied.length)
      .map(({ id }) => id),
    failed: view.reference.versions.failedTrial?.version,
  };
}

function unavailable({ output }: ClusterContext): ExitCode {
  const message = 'No member of a cluster answered. `kontiki status` shows why.';
  output.result({ error: { message } }, [message]);
  return exitCode.unavailable;
}

function formatList({ applied, pending }: MigrationList): string[] {
  if (applied.length + pending.length === 0) return ['The database has no migrations.'];
  return table([
    ['VERSION', 'MIGRATION', 'STATE'],
    ...applied.map(({ name, isVerified }, at) => [
      at + 1,
      name,
      isVerified ? 'applied' : 'applied, unverified',
    ]),
    ...pending.map((one, at) => [
      applied.length + at + 1,
      one.name,
      `pending: ${describeDifferences(one) || 'every member has it'}`,
    ]),
  ]);
}
