import { adoptGroup } from '../../src/host/adopt-group.ts';
import { type ExitCode, exitCode } from './exit-code.ts';
import type { Machine } from './machine.ts';
import { offlineCommand } from './offline-command.ts';

export interface AdoptArguments {
  readonly made: string;
  readonly into: string;
  readonly replace: boolean;
}

/** `kontiki adopt`: moves a restored or recovered group into a directory that holds other groups. */
export function adoptCommand(written: AdoptArguments, machine: Machine): Promise<ExitCode> {
  const { made, into } = written;
  return offlineCommand('adopt', machine, async (signal) => {
    const { group, id, clusterId, hasReplaced } = await adoptGroup({ ...written, signal });
    const replaced = hasReplaced ? ' Its previous data for that group was removed.' : '';
    machine.print(
      `${into} now holds group ${group} of cluster ${clusterId}, as member ${id}.${replaced} ${made} was removed.\n` +
        `Repeat this for the other members, then start the hosts and open the group: host.open('${group}', ...).\n`,
    );
    return exitCode.ok;
  });
}
