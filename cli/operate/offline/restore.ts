import { restoreBackup } from '../../../src/storage/index.ts';
import { formatCounted } from '../../../src/tooling/quantities.ts';
import type { ArgumentsOf } from '../../command.ts';
import { type CliEnvironment, refuse } from '../../environment.ts';
import { type ExitCode, exitCode } from '../../exit-code.ts';
import { invalidOption } from '../../option-values.ts';
import { printableJson } from '../cluster/output.ts';
import type { restore } from './commands.ts';
import { formatNewCluster, parseMembers } from './new-cluster.ts';
import { offlineCommand } from './offline-command.ts';

/** `kontiki restore`: creates a new cluster from a backup. */
export async function restoreCommand(
  args: ArgumentsOf<typeof restore>,
  env: CliEnvironment,
): Promise<ExitCode> {
  const { backup, out, backend, shards } = args;
  const problems: string[] = [];
  const members = parseMembers(args.member, problems);
  const isBackend = backend === 'files' || backend === 'level';
  if (!isBackend) problems.push(invalidOption('--backend', backend, 'files or level'));
  if (!/^\d+$/.test(shards)) problems.push(invalidOption('--shards', shards, '1 to 64'));
  if (!isBackend || problems.length > 0) return refuse(env, 'restore', problems, 'created');
  const settings = { backend, shards: Number(shards) } as const;
  return offlineCommand('restore', env, async (signal) => {
    const cluster = await restoreBackup({ backup, out, members, ...settings, signal });
    const { clusterId, index, term, size } = cluster.backup;
    const text =
      `Restored the state after entry ${index} (term ${term}) of cluster ${clusterId}, ${formatCounted(size, 'byte')}.\n` +
      formatNewCluster(cluster, { out, ...settings });
    env.print(args.json ? `${printableJson(cluster)}\n` : text);
    return exitCode.ok;
  });
}
