import { recoverCluster } from '../../../src/storage/index.ts';
import type { ArgumentsOf } from '../../command.ts';
import { type CliEnvironment, refuse } from '../../environment.ts';
import { type ExitCode, exitCode } from '../../exit-code.ts';
import { invalidOption } from '../../option-values.ts';
import { printableJson } from '../cluster/output.ts';
import type { recover } from './commands.ts';
import { formatNewCluster, parseMembers } from './new-cluster.ts';
import { offlineCommand } from './offline-command.ts';
import { formatRecoveryReport } from './recovery-report.ts';

/**
 * `kontiki recover`: reports which data may be lost and, once the operator confirms, creates a new cluster
 * from the surviving directories.
 */
export async function recoverCommand(
  args: ArgumentsOf<typeof recover>,
  env: CliEnvironment,
): Promise<ExitCode> {
  const { directories: survivors, out, group, confirm } = args;
  const problems: string[] = [];
  const members = parseMembers(args.member, problems);
  const omit = (args.omit ?? []).map((text) => {
    if (!/^\d+$/.test(text)) problems.push(invalidOption('--omit', text, 'a log index'));
    return Number(text);
  });
  if (problems.length > 0) return refuse(env, 'recover', problems, 'created');
  return offlineCommand('recover', env, async (signal) => {
    const { account, cluster } = await recoverCluster({
      survivors,
      out,
      members,
      signal,
      group,
      omit,
      confirm,
    });
    const report = formatRecoveryReport(account);
    if (args.json) {
      const { phrase, isQuorum, last, omitted } = account;
      env.print(`${printableJson({ report, phrase, isQuorum, last, omitted, cluster })}\n`);
      return cluster === null ? exitCode.notConfirmed : exitCode.ok;
    }
    env.print(report);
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
