import type { Cli } from '../cli.ts';

export function registerInspect(cli: Cli): void {
  cli
    .command('inspect')
    .description('Show the contents of the data directories of stopped replicas.')
    .usage('<dir...> [--group <name>] [--entries <from..to>]')
    .argument('<directories...>', 'data directories of stopped replicas; never modified')
    .option('--entries <from..to>', 'print these log entries instead of the summary (both ends inclusive)')
    .option('--group <name>', 'show only this group; required with --entries if there are several groups')
    .addHelpText('after', INSPECT_HELP)
    .action(async (directories: string[], options: { entries?: string; group?: string }) => {
      const { inspectCommand } = await import('../offline/inspect.ts');
      cli.exitWith(await inspectCommand({ directories, ...options }, cli.env));
    });
}

const INSPECT_HELP = `
For each directory, prints the replica's identity. For each group, prints the
term and vote, the range of the log, and its blocks and snapshots. Then lists
any damage (corrupt or missing data) by shard, block and entries. For the
directory of a RaftHost, also lists quarantined logs and the leftovers of
removed groups.

--entries prints the entries themselves. A command is decoded with the default
codec, or else shown as JSON or hex. Long commands are truncated.

  kontiki inspect data/n1 data/n2
  kontiki inspect data/n1 --entries 100..120 --group orders

The replicas must be stopped. A LevelDB (backend level) is read from a copy in
the temporary directory; set TMPDIR to choose another location.

Exit codes:
  0    inspected, whether damaged or not (\`kontiki verify\` exits 1 on damage)
  2    a directory cannot be inspected
  3    disk error
  130  interrupted`;
