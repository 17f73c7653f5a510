import { type Admin, connectAdmin } from '../../../src/client/index.ts';
import type { CliEnvironment } from '../../environment.ts';
import type { ExitCode } from '../../exit-code.ts';
import { type ClusterContext, clusterCommand } from './cluster-command.ts';
import type { ConnectionArguments } from './connection.ts';

/** Like `clusterCommand`, and also opens an admin client, which it closes when `work` ends. */
export function adminCommand(
  name: string,
  args: ConnectionArguments,
  env: CliEnvironment,
  work: (admin: Admin, context: ClusterContext) => Promise<ExitCode>,
  problems: readonly string[] = [],
): Promise<ExitCode> {
  return clusterCommand(
    name,
    args,
    env,
    async (context) => {
      const admin = connectAdmin(context.connection);
      try {
        return await work(admin, context);
      } finally {
        await admin.close();
      }
    },
    { api: 'admin', problems },
  );
}
