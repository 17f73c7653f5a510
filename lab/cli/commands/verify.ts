import type { Cli } from '../cli.ts';

export function registerVerify(cli: Cli): void {
  cli
    .command('verify')
    .description('Check every byte in the data directories of stopped replicas.')
    .usage('<dir...> [--json]')
    .argument('<directories...>', 'data directories of stopped replicas; never modified')
    .option('--json', 'print the findings as JSON')
    .addHelpText('after', VERIFY_HELP)
    .action(async (directories: string[], options: { json?: true }) => {
      const { verifyCommand } = await import('../offline/verify.ts');
      cli.exitWith(await verifyCommand({ directories, json: options.json === true }, cli.env));
    });
}

const VERIFY_HELP = `
Checks every block, both copies of the term and vote, the other metadata files,
and every snapshot. Then assesses the directory as a replica would when opening
it, and also reports lost entries that a snapshot covers. Leftovers of a crash,
such as a torn write, do not count as damage. To repair a damaged replica, keep
a copy of its directory and start it: the other replicas repair it.

  kontiki verify data/n1 data/n2
  kontiki verify backup/* --json > verified.json

The replicas must be stopped. A LevelDB (backend level) is read from a copy in
the temporary directory; set TMPDIR to choose another location.

Exit codes:
  0    clean
  1    damage found
  2    a directory cannot be checked, whatever was found in the others
  3    disk error
  130  interrupted`;
