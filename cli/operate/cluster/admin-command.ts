import { adminSettings } from '../../../src/client/admin/admin-options.ts';
import { AdminServers } from '../../../src/client/admin/admin-servers.ts';
import { GroupCaller } from '../../../src/client/admin/group-caller.ts';
import { type Admin, connectAdmin } from '../../../src/client/index.ts';
import type { CliEnvironment } from '../../environment.ts';
import type { ExitCode } from '../../exit-code.ts';
import { type ClusterContext, clusterCommand } from './cluster-command.ts';
import type { ConnectionArguments, ConnectionOptions } from './connection.ts';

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
      await using admin = connectAdmin(context.connection);
      return await work(admin, context);
    },
    { api: 'admin', problems },
  );
}

/** Returns a caller for the admin calls that the public client lacks. The command must close it. */
export function groupCallerFor(connection: ConnectionOptions): GroupCaller {
  const settings = adminSettings(connection);
  return new GroupCaller(new AdminServers(settings), settings.group, null);
}
