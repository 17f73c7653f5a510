import { restoreBackup } from '../../../src/storage/index.ts';
import { formatCount } from '../../report/quantities.ts';
import type { CliEnvironment } from '../environment.ts';
import { type ExitCode, exitCode } from '../exit-code.ts';
import { parseMembers } from './member-arguments.ts';
import { formatNewCluster } from './new-cluster-report.ts';
import { offlineCommand } from './offline-command.ts';

export interface RestoreArguments {
  readonly backup: string;
  readonly out: string;
  readonly member: readonly string[];
  readonly backend: string;
  readonly shards: string;
}

/** `kontiki restore`: creates a new cluster from a backup. */
export async function restoreCommand(args: RestoreArguments, env: CliEnvironment): Promise<ExitCode> {
  const { backup, out, backend, shards } = args;
  const parsed = parseMembers(args.member);
  const problems = 'problems' in parsed ? [...parsed.problems] : [];
  if (backend !== 'files' && backend !== 'level') {
    problems.push(`--backend: found ${JSON.stringify(backend)}, expected files or level`);
  }
  if (!/^\d+$/.test(shards)) problems.push(`--shards: found ${JSON.stringify(shards)}, expected 1 to 64`);
  if ('problems' in parsed || problems.length > 0) {
    env.printError(
      `${problems.join('\n')}\nNothing was created. See \`kontiki restore --help\` for usage.\n`,
    );
    return exitCode.badInput;
  }
  const settings = { backend: backend === 'level' ? 'level' : 'files', shards: Number(shards) } as const;
  return offlineCommand('restore', env, async (signal) => {
    const { members } = parsed;
    const cluster = await restoreBackup({ backup, out, members, ...settings, signal });
    const { clusterId, index, term, size } = cluster.backup;
    env.print(
      `Restored the state after entry ${index} (term ${term}) of cluster ${clusterId}, ${formatCount(size)} bytes.\n` +
        formatNewCluster(cluster, { out, ...settings }),
    );
    return exitCode.ok;
  });
}
