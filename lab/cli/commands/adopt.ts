import type { Cli } from '../cli.ts';

export function registerAdopt(cli: Cli): void {
  cli
    .command('adopt')
    .description('Move a restored or recovered group into a directory that holds other groups.')
    .usage('<source-dir> --into <dir> [--replace]')
    .argument('<source-dir>', "one member's directory as created by restore or recover; removed afterwards")
    .requiredOption(
      '--into <dir>',
      "the same member's data directory, which holds its other groups; stop its process first",
    )
    .option('--replace', 'remove the existing data of the group from that directory')
    .addHelpText('after', ADOPT_HELP)
    .action(async (made: string, options: { into: string; replace?: true }) => {
      const { adoptCommand } = await import('../offline/adopt.ts');
      cli.exitWith(
        await adoptCommand({ made, into: options.into, replace: options.replace === true }, cli.env),
      );
    });
}

const ADOPT_HELP = `
Use this with a RaftHost to restore or recover one group and leave the other
groups unchanged. Run it once for each member, on that member's machine.

  kontiki restore orders.backup --out restored --member n1=10.0.0.1:7001 --member n2=10.0.0.2:7001
  kontiki adopt restored/n1 --into data/n1 --replace

Exit codes (the group is unchanged unless the code is 0):
  0    done
  2    refused
  3    disk error
  130  interrupted`;
