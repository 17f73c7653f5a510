import { recoverCluster } from '../../../src/storage/index.ts';
import type { CliEnvironment } from '../environment.ts';
import { type ExitCode, exitCode } from '../exit-code.ts';
import { parseMembers } from './member-arguments.ts';
import { formatNewCluster } from './new-cluster-report.ts';
import { offlineCommand } from './offline-command.ts';
import { formatRecoveryReport } from './recovery-report.ts';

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
export async function recoverCommand(args: RecoverArguments, env: CliEnvironment): Promise<ExitCode> {
  const { directories: survivors, out, group, confirm } = args;
  const parsed = parseMembers(args.member);
  if ('problems' in parsed) {
    env.printError(
      `${parsed.problems.join('\n')}\nNothing was created. See \`kontiki recover --help\` for usage.\n`,
    );
    return exitCode.badInput;
  }
  return offlineCommand('recover', env, async (signal) => {
    const { members } = parsed;
    const { account, cluster } = await recoverCluster({ survivors, out, members, signal, group, confirm });
    env.print(formatRecoveryReport(account));
    if (cluster === null) {
      const wrongPhrase =
        confirm === undefined
          ? ''
          : `--confirm ${confirm} does not match the confirmation phrase of this report. `;
      env.print(
        `\n${wrongPhrase}Nothing was changed. To accept this and continue, run the same command again with\n  --confirm ${account.phrase}\n`,
      );
      return exitCode.notConfirmed;
    }
    const { backend, shards } = account.chosen.identity;
    env.print(`\n${formatNewCluster(cluster, { out, backend, shards })}`);
    return exitCode.ok;
  });
}
