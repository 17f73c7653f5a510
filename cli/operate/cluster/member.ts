import { type Admin, AdminFailed, OutcomeUnknown } from '../../../src/client/index.ts';
import { MembershipAborted } from '../../../src/common/errors.ts';
import type { NodeStatus, RequestedChange } from '../../../src/index.ts';
import { hasTakenEffect } from '../../../src/node/admin/change-effect.ts';
import type { MembershipProgress } from '../../../src/raft/event.ts';
import { sameMember } from '../../../src/raft/identity.ts';
import {
  type Configuration,
  isVoter,
  type Member,
  members,
} from '../../../src/raft/membership/configuration.ts';
import { table } from '../../../src/tooling/table.ts';
import type { ArgumentsOf } from '../../command.ts';
import type { CliEnvironment } from '../../environment.ts';
import { type ExitCode, exitCode } from '../../exit-code.ts';
import { adminCommand } from './admin-command.ts';
import { type ClusterContext, pause } from './cluster-command.ts';
import { clusterViewOf, type GroupView } from './cluster-view.ts';
import type { memberAbort, memberAdd, memberList, memberRemove, memberReplace } from './commands.ts';
import { withGroup } from './diagnosis/diagnosis.ts';
import { describeProgress } from './formats.ts';
import { changesOfGroups, type Verb, viewsOfGroups } from './service-members.ts';
import { STATUS_TIMEOUT_MS } from './status-report.ts';

const POLL_MS = 1000;
const ABORTED =
  'the membership change was aborted, by an operator or because a server did not answer or catch up; the voters are unchanged';

type IdsArguments = ArgumentsOf<typeof memberRemove>;

export function memberListCommand(
  args: ArgumentsOf<typeof memberList>,
  env: CliEnvironment,
): Promise<ExitCode> {
  return adminCommand('member list', args, env, async (admin, context) => {
    const { output, service, isWhole } = context;
    const heading = ['MEMBER', 'ADDRESS', 'MEMBERSHIP', 'LEADER'];
    if (service === null || !isWhole) {
      const { json, rows } = await listMembers(admin, context);
      output.result(json, table([heading, ...rows]));
      return exitCode.ok;
    }
    const lists = await Promise.all(
      service.groups.map(async ({ group }) => ({
        group,
        ...(await listMembers(admin.group(group), context)),
      })),
    );
    output.result(
      { groups: lists.map(({ group, json }) => ({ group, ...json })) },
      table([
        ['GROUP', ...heading],
        ...lists.flatMap(({ group, rows }) => rows.map((row) => [group, ...row])),
      ]),
    );
    return exitCode.ok;
  });
}

async function listMembers(
  admin: Admin,
  { connection, output, signal }: ClusterContext,
): Promise<{ json: object; rows: string[][] }> {
  const status = await admin.status({
    signal,
    timeoutMs: connection.requestTimeoutMs ?? STATUS_TIMEOUT_MS,
  });
  const { reference, leader } = clusterViewOf(status);
  if (reference === null) {
    const causes = status.members.map(
      ({ address, error }) => `; ${address}: ${error?.message ?? 'not a member yet'}`,
    );
    throw new AdminFailed(`no member of a cluster has answered${causes.join('')}`, { reason: 'timed-out' });
  }
  const { clusterId, configuration } = reference;
  const listed = members(configuration)
    .map((one) => ({
      id: one.id,
      address: one.address,
      membership: isVoter(configuration, one) ? 'voter' : 'learner',
    }))
    .sort((a, b) => a.id.localeCompare(b.id, 'en', { numeric: true }));
  if (leader === null) output.note('There is no leader, so this list may be outdated.');
  const rows = listed.map(({ id, address, membership }) => [
    id,
    address,
    membership,
    id === leader ? 'yes' : 'no',
  ]);
  return { json: { clusterId, leader, members: listed }, rows };
}

export function memberAddCommand(
  args: ArgumentsOf<typeof memberAdd>,
  env: CliEnvironment,
): Promise<ExitCode> {
  const role = args.learner ? 'learner' : 'voter';
  return changeCommand('add', args, env, { add: args.ids.map((text) => ({ ...newMemberOf(text), role })) });
}

export function memberReplaceCommand(
  args: ArgumentsOf<typeof memberReplace>,
  env: CliEnvironment,
): Promise<ExitCode> {
  const { id, by = id } = args;
  return changeCommand('replace', args, env, { replace: [{ id, by: newMemberOf(by) }] });
}

export function memberRemoveCommand(args: IdsArguments, env: CliEnvironment): Promise<ExitCode> {
  return changeCommand('remove', args, env, { remove: args.ids });
}

export function memberPromoteCommand(args: IdsArguments, env: CliEnvironment): Promise<ExitCode> {
  return changeCommand('promote', args, env, { promote: args.ids });
}

export function memberDemoteCommand(args: IdsArguments, env: CliEnvironment): Promise<ExitCode> {
  return changeCommand('demote', args, env, { demote: args.ids });
}

export function memberAbortCommand(
  args: ArgumentsOf<typeof memberAbort>,
  env: CliEnvironment,
): Promise<ExitCode> {
  return adminCommand('member abort', args, env, async (admin, context) => {
    const { signal, connection } = context;
    const options = { signal, timeoutMs: connection.requestTimeoutMs };
    const views = context.isWhole ? await viewsOfGroups(admin, context) : [];
    const changing = views.filter(({ reference }) => reference?.change);
    const results = new Map<string, Configuration>();
    for (const { group } of changing)
      results.set(group, await admin.group(group).abortMembershipChange(options));
    if (results.size > 0) printGroups(views, results, context);
    else printConfiguration(await admin.abortMembershipChange(options), context);
    return exitCode.ok;
  });
}

/** Parses `ID` or `ID=HOST:PORT`. The leader validates both parts. */
function newMemberOf(text: string): { readonly id: string; readonly address?: string } {
  const equals = text.indexOf('=');
  return equals < 0 ? { id: text } : { id: text.slice(0, equals), address: text.slice(equals + 1) };
}

function changeCommand(
  verb: Verb,
  args: Omit<IdsArguments, 'ids'>,
  env: CliEnvironment,
  change: RequestedChange,
): Promise<ExitCode> {
  return adminCommand(`member ${verb}`, args, env, async (admin, context) => {
    const force = args.force === true;
    if (context.isWhole) await changeService(admin, { verb, change, force }, context);
    else printConfiguration(await changeGroup(admin, { change, force }, context), context);
    return exitCode.ok;
  });
}

interface Request {
  readonly change: RequestedChange;
  readonly force: boolean;
}

async function changeService(
  admin: Admin,
  request: Request & { readonly verb: Verb },
  context: ClusterContext,
): Promise<void> {
  const { output } = context;
  const views = await viewsOfGroups(admin, context);
  const results = new Map<string, Configuration>();
  try {
    for (const { group, change } of changesOfGroups(request.verb, request.change, views)) {
      output.note(`Changing group ${group}.`);
      results.set(group, await changeGroup(admin.group(group), { ...request, change }, context));
    }
  } catch (error) {
    if (results.size > 0)
      output.note(
        `The change is complete only in ${[...results.keys()].join(' and ')}. Run the same command again to finish it.`,
      );
    throw error;
  }
  printGroups(views, results, context);
}

function changeGroup(
  admin: Admin,
  { change, force }: Request,
  context: ClusterContext,
): Promise<Configuration> {
  const { connection, output, signal } = context;
  if (change.add || change.replace) output.step('waiting for the new server to ask to join');
  let phase: string | null = null;
  const onProgress = (progress: MembershipProgress): void => {
    if (progress.phase === phase) output.progress(() => describeProgress(progress));
    else output.step(describeProgress(progress));
    phase = progress.phase;
  };
  const timeoutMs = connection.requestTimeoutMs;
  return admin
    .changeMembership(change, { force, signal, timeoutMs, onProgress })
    .catch(async (error: unknown) => {
      if (!(error instanceof OutcomeUnknown) || phase === null) throw error;
      const mayWait = timeoutMs === undefined && error.reason === 'timed-out';
      // An interruption of the wait leaves the outcome as unknown as it was.
      const result = mayWait
        ? await followChange(admin, change, onProgress, context).catch(() => null)
        : null;
      if (result === 'aborted') throw new MembershipAborted(ABORTED, { reason: 'aborted' });
      if (result !== null) return result;
      output.note(
        withGroup(
          'The change had started. `kontiki status` shows it, and `kontiki member abort` stops it.',
          connection.group,
        ),
      );
      throw error;
    });
}

/**
 * Follows a change that has outlasted the call's default timeout, as when a new server copies a large state. The
 * leader itself aborts a change that makes no progress.
 *
 * @returns The new configuration, `aborted`, or null if the outcome is unknown.
 */
async function followChange(
  admin: Admin,
  change: RequestedChange,
  onProgress: (progress: MembershipProgress) => void,
  context: ClusterContext,
): Promise<Configuration | 'aborted' | null> {
  for (let first: NodeStatus | null = null; ; await pause(POLL_MS, context)) {
    const { reference: leader } = clusterViewOf(await admin.status({ signal: context.signal }));
    first ??= leader;
    // A later leader may hold a configuration that is not committed.
    if (leader?.role !== 'leader' || leader.term !== first?.term) return null;
    const { configuration } = leader;
    if (leader.change === null) {
      if (hasTakenEffect(change, first.configuration, configuration)) return configuration;
      // Only during catch-up does the configuration still have the voters from before the change.
      const wasCatchingUp = first.change?.progress.phase === 'catching-up';
      return wasCatchingUp && haveSameVoters(first.configuration, configuration) ? 'aborted' : null;
    }
    onProgress(leader.change.progress);
  }
}

const haveSameVoters = ({ voters: a }: Configuration, { voters: b }: Configuration): boolean =>
  a.length === b.length && a.every((voter) => b.some((other) => sameMember(voter, other)));

function printConfiguration(configuration: Configuration, { output }: ClusterContext): void {
  output.result({ configuration }, formatConfiguration(configuration));
}

function printGroups(
  views: readonly GroupView[],
  changed: ReadonlyMap<string, Configuration>,
  { output }: ClusterContext,
): void {
  const groups = views.flatMap(({ group, reference }) => {
    const configuration = changed.get(group) ?? reference?.configuration;
    return configuration === undefined ? [] : [{ group, configuration }];
  });
  output.result(
    { groups },
    table(
      groups.map(({ group, configuration }) => [`Group ${group}`, ...formatConfiguration(configuration)]),
    ),
  );
}

function formatConfiguration(configuration: Configuration): string[] {
  const list = (title: string, members: readonly Member[]): string[] =>
    members.length === 0
      ? []
      : [
          `${title}: ${members
            .map(({ id }) => id)
            .sort()
            .join(', ')}`,
        ];
  return [...list('Voters', configuration.voters), ...list('Learners', configuration.learners)];
}
