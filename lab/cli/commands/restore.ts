import type { Cli } from '../cli.ts';
import { collectValues } from './collect-values.ts';

export function registerRestore(cli: Cli): void {
  cli
    .command('restore')
    .description('Create a new cluster from a backup.')
    .usage('<backup> --out <dir> --member <id=host:port>... [options]')
    .argument('<backup>', 'a file containing the output of node.backup()')
    .requiredOption(
      '--out <dir>',
      'directory in which to create <dir>/<id> for each member; must not exist yet',
    )
    .requiredOption(
      '--member <id=host:port>',
      'a member of the new cluster; repeat for each member',
      collectValues,
    )
    .option('--backend <name>', 'storage backend of the new members: files or level', 'files')
    .option('--shards <n>', 'number of storage shards over which each member spreads its groups', '1')
    .addHelpText('after', RESTORE_HELP)
    .action(
      async (backup: string, options: { out: string; member: string[]; backend: string; shards: string }) => {
        const { restoreCommand } = await import('../offline/restore.ts');
        cli.exitWith(await restoreCommand({ backup, ...options }, cli.env));
      },
    );
}

const RESTORE_HELP = `
Verifies the entire backup, then writes one data directory for each member.
Either all directories are created or none. The new cluster gets a new cluster
id. Start each replica on its directory as usual.

  kontiki restore monday.backup --out data --member n1=10.0.0.1:7001 --member n2=10.0.0.2:7001

Exit codes (nothing is created unless the code is 0):
  0    done
  2    refused
  3    disk error
  130  interrupted`;
