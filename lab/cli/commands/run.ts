import type { Cli } from '../cli.ts';
import type { RunArguments } from '../scenarios/run-request.ts';
import type { Runner } from '../scenarios/runner.ts';
import { collectValues } from './collect-values.ts';

export function registerRun(cli: Cli): void {
  cli
    .command('run')
    .description('Run scenarios: inject faults into a cluster and check safety and expectations.')
    .usage('<scenarios...> [options]')
    .argument('[scenarios...]', 'YAML files, or names from `kontiki list`')
    .option('--seed <n>', 'first seed (default: 1); the same seed gives the same run')
    .option('--runs <n>', 'number of consecutive seeds to run (default: 1)')
    .option('--jobs <n>', 'number of parallel runs (default: one per core); does not affect the results')
    .option('--json <file>', 'also write the results as JSON; with -, print only the JSON to stdout')
    .option('--junit <file>', 'also write the results as JUnit XML, for CI servers')
    .option('--report <file>', 'also write an HTML report with a timeline of the worst run')
    .option('--no-report', 'write no HTML reports (by default, violations are reported in kontiki-reports/)')
    .option(
      '--world <name>',
      'where to run: simulated (default), or processes (real processes, disks and sockets on this machine)',
    )
    .option('--toxiproxy <url>', 'with --world processes: API URL of a running Toxiproxy to use')
    .option(
      '--replica <id=folder>',
      'with --world processes: run this replica from another build; repeat for the same id to switch builds when it restarts after a `close` fault',
      collectValues,
    )
    .addHelpText(
      'after',
      '\nExit codes:\n  0    all runs passed\n  1    violation, or an inconclusive run\n  2    invalid input\n  3    the lab itself failed\n' +
        '  4    with --world processes: the machine was too busy to check time bounds,\n       and all other checks passed\n  130  interrupted',
    )
    // Unknown options are passed on as positional arguments, so that they are reported together with all
    // other validation problems.
    .allowUnknownOption()
    .action(async (positionals: string[], options: Omit<RunArguments, 'positionals'>) => {
      const { runCommand } = await import('../scenarios/run.ts');
      const lazyRunner: Runner = async (...arguments_) => (await cli.loadRunner())(...arguments_);
      cli.exitWith(await runCommand({ positionals, ...options }, cli.env, lazyRunner));
    });
}
