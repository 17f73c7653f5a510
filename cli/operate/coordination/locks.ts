import type { Coordinator, LockOwner } from '../../../src/coordination/index.ts';
import { table } from '../../../src/tooling/table.ts';
import type { ArgumentsOf } from '../../command.ts';
import type { CliEnvironment } from '../../environment.ts';
import { type ExitCode, exitCode } from '../../exit-code.ts';
import { integerOption } from '../../option-values.ts';
import type { ClusterContext } from '../cluster/cluster-command.ts';
import { CommandFailed } from '../cluster/failures.ts';
import type { locks } from './commands.ts';
import { coordinatorCommand, selectorOf } from './coordinator-command.ts';

type Arguments = ArgumentsOf<typeof locks>;

export function locksCommand(args: Arguments, env: CliEnvironment): Promise<ExitCode> {
  if (args.release) return releaseCommand(args, env);
  return coordinatorCommand('locks', args, env, (problems) => {
    const { prefix } = args;
    const all = args.name === undefined && prefix === undefined;
    const selector = selectorOf({ ...args, all }, 'only one of a name and --prefix', problems);
    if (args.token !== undefined || args.force) problems.push('--token and --force need --release');
    return async (coordinator, { output, signal }) => {
      const listed = await coordinator.locks.list({ ...selector, signal });
      const rows = listed.flatMap(({ name, held, pending }) => [
        ...held.map((one) => [name, 'holds', one.mode, one.lease, one.token, ...originOf(one)]),
        ...pending.map((one) => [name, 'waits', one.mode, one.lease, '-', ...originOf(one)]),
      ]);
      if (rows.length === 0) output.note(all ? 'No lock is held.' : 'No matching lock is held.');
      const lines =
        rows.length === 0
          ? []
          : table([['NAME', 'STATE', 'MODE', 'LEASE', 'TOKEN', 'OWNER', 'SINCE'], ...rows]);
      output.result({ locks: listed }, lines);
      return exitCode.ok;
    };
  });
}

const originOf = ({ owner, since }: LockOwner): string[] => [
  owner || '-',
  since ? new Date(since).toISOString() : '-',
];

function releaseCommand(args: Arguments, env: CliEnvironment): Promise<ExitCode> {
  return coordinatorCommand('locks --release', args, env, (problems) => {
    const { name = '', force = false } = args;
    if (name === '' || args.prefix !== undefined) problems.push('--release: expected the name of one lock');
    const token =
      args.token === undefined
        ? null
        : integerOption('--token', args.token, 1, Number.MAX_SAFE_INTEGER, problems);
    return (coordinator, context) => release(coordinator, { name, token, force }, context);
  });
}

async function release(
  { locks, leases }: Coordinator,
  { name, token, force }: { name: string; token: number | null; force: boolean },
  { output, signal }: ClusterContext,
): Promise<ExitCode> {
  const refusal = (reason: string, message: string): Error =>
    new CommandFailed('KONTIKI_COMMAND_FAILED', message, { reason });
  const all = await locks.list({ signal });
  const held = all.find((lock) => lock.name === name)?.held ?? [];
  const [hold, ...others] = held.filter((one) => token === null || one.token === token);
  if (hold === undefined)
    throw refusal('not-held', `${name} is not held${token === null ? '' : ` with token ${token}`}`);
  if (others.length > 0)
    throw refusal('several-holders', `${name} has ${held.length} holders: choose one with --token`);
  // The locks of one coordinator share a lease.
  const { lease } = hold;
  const otherLocks = all
    .filter((lock) => lock.name !== name && lock.held.some((one) => one.lease === lease))
    .map((lock) => lock.name);
  const keys = (await leases.get(lease, { signal }))?.keys ?? [];
  const rest = `${otherLocks.length} other locks and ${keys.length} keys, such as ${otherLocks[0] ?? keys[0]}`;
  const hasRest = otherLocks.length + keys.length > 0;
  if (hasRest && !force)
    throw refusal('lease-in-use', `lease ${lease} of ${name} also has ${rest}: to end them too, add --force`);
  const { revoked } = await leases.revoke(lease, { signal });
  if (!revoked) throw refusal('not-held', `lease ${lease} of ${name} has just ended by itself`);
  output.result({ released: { name, ...hold }, otherLocks, keys }, [
    `Released ${name} by revoking lease ${lease}${hasRest ? `, with ${rest}` : ''}.`,
  ]);
  return exitCode.ok;
}
