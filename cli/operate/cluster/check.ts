import type { Admin } from '../../../src/client/index.ts';
import type { ArgumentsOf } from '../../command.ts';
import type { CliEnvironment } from '../../environment.ts';
import { type ExitCode, exitCode } from '../../exit-code.ts';
import { adminCommand } from './admin-command.ts';
import type { ClusterContext } from './cluster-command.ts';
import type { check } from './commands.ts';
import { divergenceOf, inGroup } from './diagnosis/diagnosis.ts';

type Result = Awaited<ReturnType<Admin['checkConsistency']>>;
type GroupResult = Result & { readonly group: string };

/** `kontiki check`: compares the states of the members, in one group or in each group of a service. */
export function checkCommand(args: ArgumentsOf<typeof check>, env: CliEnvironment): Promise<ExitCode> {
  return adminCommand('check', args, env, async (admin, context) => {
    const { output, signal, connection } = context;
    output.step('comparing the members');
    const first = await admin.checkConsistency({ signal });
    const others = await otherGroups(first, context);
    if (others.length === 0) {
      output.result(first, describe(first, connection.group));
      return exitCodeOf(first);
    }
    const groups: GroupResult[] = [{ group: 'default', ...first }];
    for (const group of others) {
      output.step(`comparing the members in group ${group}`);
      groups.push({ group, ...(await admin.group(group).checkConsistency({ signal })) });
    }
    const worst =
      groups.find(({ verdict }) => verdict === 'diverged') ??
      groups.find(({ verdict }) => verdict !== 'agreed') ??
      (groups[0] as GroupResult);
    const lines = groups.flatMap((one) => {
      const [message, ...advice] = describe(one, one.group);
      return [`In group ${one.group}: ${message}`, ...advice];
    });
    output.result({ ...worst, groups }, lines);
    return exitCodeOf(worst);
  });
}

/** Returns the groups that follow `default`, if the command covers a service. */
async function otherGroups(first: Result, context: ClusterContext): Promise<string[]> {
  // The members may have begun to answer only after the search for a service.
  const wouldPass = first.verdict === 'agreed' && context.connection.group === undefined;
  const service = context.service ?? (wouldPass ? await context.findService() : null);
  return service?.groups.slice(1).map(({ group }) => group) ?? [];
}

function describe(result: Result, group: string | undefined): string[] {
  if (result.verdict === 'agreed') return [`All members agree: ${result.reason}.`];
  if (result.verdict !== 'diverged') return [`It is unknown whether the members agree: ${result.reason}.`];
  const { message, advice } = inGroup(divergenceOf(result), group);
  return [message, advice];
}

function exitCodeOf({ verdict }: Result): ExitCode {
  if (verdict === 'agreed') return exitCode.ok;
  return verdict === 'diverged' ? exitCode.degraded : exitCode.outcomeUnknown;
}
