import { writeNewService } from '../../../src/service/backup/new-service.ts';
import { importWith } from '../../../src/sqlite/database/files.ts';
import { writeNewCluster } from '../../../src/storage/offline/new-cluster.ts';
import { formatCounted } from '../../../src/tooling/quantities.ts';
import type { ArgumentsOf } from '../../command.ts';
import { type CliEnvironment, refuse } from '../../environment.ts';
import { type ExitCode, exitCode } from '../../exit-code.ts';
import { printableJson } from '../cluster/output.ts';
import { formatNewCluster } from '../offline/new-cluster.ts';
import { offlineCommand } from '../offline/offline-command.ts';
import { formatNewService, newMembersOf } from '../offline/service.ts';
import type { sqlImport } from './commands.ts';
import { driverProblems } from './driver-option.ts';

export async function sqlImportCommand(
  args: ArgumentsOf<typeof sqlImport>,
  env: CliEnvironment,
): Promise<ExitCode> {
  const { file, out, driver, service = false, group = service ? 'sql' : undefined } = args;
  const problems = driverProblems(driver);
  const members = newMembersOf(args.member, service, env, problems);
  if (service && group !== 'sql') problems.push('--group: a service keeps its database in the group sql');
  const write: typeof writeNewCluster = service
    ? (state, layout) => writeNewService(layout, (add) => add(state))
    : writeNewCluster;
  if (problems.length > 0) return refuse(env, 'sql-import', problems, 'created');
  return offlineCommand('sql-import', env, async (signal) => {
    const cluster = await importWith(
      write,
      {
        file,
        out,
        members,
        group,
        driver,
        version: args.migrated === undefined ? undefined : Number(args.migrated),
        signal,
      },
      ({ source, count }) =>
        env.printError(`By its ${source}, the file has had ${formatCounted(count, 'migration')}.\n`),
    );
    const layout = { out, backend: 'files', shards: 1 };
    const text = service
      ? formatNewService({ groups: [cluster] }, layout)
      : formatNewCluster(cluster, layout);
    env.print(args.json ? `${printableJson(cluster)}\n` : text);
    return exitCode.ok;
  });
}
