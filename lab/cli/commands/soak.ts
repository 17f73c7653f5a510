import type { Cli } from '../cli.ts';
import type { SoakArguments } from '../fuzzing/soak.ts';

export function registerSoak(cli: Cli): void {
  cli
    .command('soak')
    .description('Inject random faults into real processes over a long period, and track their resource use.')
    .option('--time <duration>', 'how long to run, such as 30s, 10m or 8h', '10m')
    .option('--seed <n>', 'seed for the choice and timing of faults', '1')
    .addHelpText('after', SOAK_HELP)
    .action(async (options: SoakArguments) => {
      const { soakCommand } = await import('../fuzzing/soak.ts');
      cli.exitWith(await soakCommand(options, cli.env));
    });
}

const SOAK_HELP = `
Runs three replicas under load, each in its own process with its own data
directory, connected through proxies, and injects a fault every few seconds.
At the end, or after Ctrl-C, checks the recorded history and prints each
replica's memory, open files and disk use over time. The load is light, but the
machine needs some spare capacity.

Exit codes:
  0    all checks passed
  1    violation, or growing resource use
  2    invalid input
  3    the lab itself failed
  4    the machine was too busy to check time bounds; all other checks passed
  130  interrupted before the first fault`;
