import { type Admin, AdminFailed, OutcomeUnknown } from '../../../src/client/index.ts';
import { MembershipAborted } from '../../../src/common/errors.ts';
import type { NodeStatus, RequestedChange } from '../../../src/index.ts';
import { hasTakenEffect } from '../../../src/node/serving/admin/change-effect.ts';
import type { MembershipProgress } from '../../../src/raft/event.ts';
import { sameMember } from '../../../src/raft/identity.ts';
import {
  type Configuration,
  isVoter,
  type Member,
  members,
} from '../../../src/raft/membership/configuration.ts';
import type { ArgumentsOf } from '../../command.ts';
import type { CliEnvironment } from '../../environment.ts';
import { type ExitCode, exitCode } from '../../exit-code.ts';
import { adminCommand } from './admin-command.ts';
import { type ClusterContext, pause } from './cluster-command.ts';
import { clusterViewOf } from './cluster-view.ts';
import type { memberAbort, memberAdd, memberList, memberRemove, memberReplace } from './commands.ts';
import { describeProgress } from './formats.ts';
import { table } from './output.ts';
import { STATUS_TIMEOUT_MS } from './status.ts';

const POLL_MS = 1000;
const ABORTED =
  'the membership change was aborted, by an operator or because a server did not answer or catch up; the voters are unchanged';

type IdsArguments = ArgumentsOf<typeof memberRemove>;

export function memberListCommand(
  args: ArgumentsOf<typeof memberList>,
  env: CliEnvironment,
): Promise<ExitCode> {
  return adminCommand('member list', args, env, async (admin, { connection, output, signal }) => {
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
    output.result(
      { clusterId, leader, members: listed },
      table([['MEMBER', 'ADDRESS', 'MEMBERSHIP', 'LEADER'], ...rows]),
    );
    return exitCode.ok;
  });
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
    const configuration = await admin.abortMembershipChange({
      signal,
      timeoutMs: connection.requestTimeoutMs,
    });
    printConfiguration(configuration, context);
    return exitCode.ok;
  });
}

/** Parses `ID` or `ID=HOST:PORT`. The leader validates both parts. */
function newMemberOf(text: string): { readonly id: string; readonly address?: string } {
  const equals = text.indexOf('=');
  return equals < 0 ? { id: text } : { id: text.slice(0, equals), address: text.slice(equals + 1) };
}

function changeCommand(
  verb: keyof RequestedChange,
  args: Omit<IdsArguments, 'ids'>,
  env: CliEnvironment,
  change: RequestedChange,
): Promise<ExitCode> {
  return adminCommand(`member ${verb}`, args, env, async (admin, context) => {
    const { connection, output, signal } = context;
    if (verb === 'add' || verb === 'replace') output.step('waiting for the new server to ask to join');
    let phase: string | null = null;
    const onProgress = (progress: MembershipProgress): void => {
      if (progress.phase === phase) output.progress(() => describeProgress(progress));
      else output.step(describeProgress(progress));
      phase = progress.phase;
    };
    const timeoutMs = connection.requestTimeoutMs;
    const configuration = await admin
      .changeMembership(change, { force: args.force === true, signal, timeoutMs, onProgress })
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
          'The change had started. `kontiki status` shows it, and `kontiki member abort` stops it.',
        );
        throw error;
      });
    printConfiguration(configuration, context);
    return exitCode.ok;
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
  const list = (title: string, members: readonly Member[]): string[] =>
    members.length === 0
      ? []
      : [
          `${title}: ${members
            .map(({ id }) => id)
            .sort()
            .join(', ')}`,
        ];
  output.result({ configuration }, [
    ...list('Voters', configuration.voters),
    ...list('Learners', configuration.learners),
  ]);
}
