import type { Cli } from '../cli.ts';
import { collectValues } from './collect-values.ts';

export function registerRecover(cli: Cli): void {
  cli
    .command('recover')
    .description('Create a new cluster from surviving replicas after permanent loss of the majority.')
    .usage('<surviving-dir...> --out <dir> --member <id=host:port>... [--group <name>] [--confirm <phrase>]')
    .argument(
      '<directories...>',
      'data directories of stopped replicas; only read, apart from taking their lock',
    )
    .requiredOption(
      '--out <dir>',
      'directory in which to create <dir>/<id> for each member; must not exist yet',
    )
    .requiredOption(
      '--member <id=host:port>',
      'a member of the new cluster; repeat for each member',
      collectValues,
    )
    .option('--group <name>', 'the group to recover, if the directories hold several')
    .option(
      '--confirm <phrase>',
      'the confirmation phrase printed at the end of the report; without it nothing is changed',
    )
    .addHelpText('after', RECOVER_HELP)
    .action(
      async (
        directories: string[],
        options: { out: string; member: string[]; group?: string; confirm?: string },
      ) => {
        const { recoverCommand } = await import('../offline/recover.ts');
        cli.exitWith(await recoverCommand({ directories, ...options }, cli.env));
      },
    );
}

const RECOVER_HELP = `
Use this only if a majority of the cluster is permanently lost. If a majority
can still be started, start it instead, which loses no data.

Run it without --confirm first. It then changes nothing, and reports what each
survivor holds, which one is chosen, which entries may be lost, and which
uncommitted entries may become committed. Run it again with the confirmation
phrase at the end of that report. Either all member directories are created or
none. The new cluster refuses members of the old cluster that come back later.

  kontiki recover left/n1 left/n3 --out data --member n1=10.0.0.1:7001 --member n2=10.0.0.2:7001

Exit codes (nothing is created unless the code is 0):
  0    done
  2    refused
  3    disk error
  4    not confirmed
  130  interrupted`;
