import { recoverCluster } from '../../src/storage/index.ts';
import { type ExitCode, exitCode } from './exit-code.ts';
import type { Machine } from './machine.ts';
import { readMembers } from './member-arguments.ts';
import { formatNewCluster } from './new-cluster-account.ts';
import { offlineCommand } from './offline-command.ts';
import { formatRecoveryAccount } from './recovery-account.ts';

export interface RecoverArguments {
  readonly directories: readonly string[];
  readonly out: string;
  readonly member: readonly string[];
  readonly group?: string;
  readonly confirm?: string;
}

/**
 * `kontiki recover`: reports which data may be lost and, once the operator confirms, creates a new cluster
 * from the surviving directories.
 */
export async function recoverCommand(written: RecoverArguments, machine: Machine): Promise<ExitCode> {
  const { directories: survivors, out, group, confirm } = written;
  const read = readMembers(written.member);
  if ('problems' in read) {
    machine.complain(
      `${read.problems.join('\n')}\nNothing was created. See \`kontiki recover --help\` for usage.\n`,
    );
    return exitCode.badInput;
  }
  return offlineCommand('recover', machine, async (signal) => {
    const { members } = read;
    const { account, cluster } = await recoverCluster({ survivors, out, members, signal, group, confirm });
    machine.print(formatRecoveryAccount(account));
    if (cluster === null) {
      const other =
        confirm === undefined
          ? ''
          : `--confirm ${confirm} does not match the confirmation phrase of this report. `;
      machine.print(
        `\n${other}Nothing was changed. To accept this and continue, run the same command again with\n  --confirm ${account.phrase}\n`,
      );
      return exitCode.notConfirmed;
    }
    const { backend, shards } = account.chosen.identity;
    machine.print(`\n${formatNewCluster(cluster, { out, backend, shards })}`);
    return exitCode.ok;
  });
}
