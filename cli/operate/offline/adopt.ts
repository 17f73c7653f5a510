import { existsSync } from 'node:fs';
import { adoptGroup } from '../../../src/host/adopt-group.ts';
import type { ArgumentsOf } from '../../command.ts';
import type { CliEnvironment } from '../../environment.ts';
import { type ExitCode, exitCode } from '../../exit-code.ts';
import { printableJson } from '../cluster/output.ts';
import type { adopt } from './commands.ts';
import { offlineCommand } from './offline-command.ts';
import { storageOf } from './service.ts';

/**
 * `kontiki adopt`: moves a Raft group's data, as created by `kontiki restore` or `kontiki recover`, into a
 * data directory that holds other groups.
 */
export function adoptCommand(args: ArgumentsOf<typeof adopt>, env: CliEnvironment): Promise<ExitCode> {
  const { 'source-dir': made, into, replace = false } = args;
  return offlineCommand('adopt', env, async (signal) => {
    const adopted = await adoptGroup({ made, into: storageOf(into), replace, signal });
    const { group, id, clusterId, hasReplaced } = adopted;
    const replaced = hasReplaced ? " The group's previous data in that directory was removed." : '';
    const source = existsSync(made)
      ? `The source directory ${made} now holds only files that were not part of the storage.`
      : `The source directory ${made} was removed.`;
    const text =
      `${into} now holds group ${group} of cluster ${clusterId}, as member ${id}.${replaced} ${source}\n` +
      `Repeat this for the other members, then start the hosts and open the group: host.open('${group}', ...).\n`;
    env.print(args.json ? `${printableJson(adopted)}\n` : text);
    return exitCode.ok;
  });
}
