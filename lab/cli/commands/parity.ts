import type { Cli } from '../cli.ts';
import type { ParityArguments } from '../scenarios/parity.ts';
import type { Runner } from '../scenarios/runner.ts';

export function registerParity(cli: Cli): void {
  cli
    .command('parity')
    .description('Run scenarios in the simulator and on real processes, and compare the results.')
    .usage('<scenarios...> [options]')
    .argument('[scenarios...]', 'YAML files, or names from `kontiki list`')
    .option('--seed <n>', 'seed for both runs (default: 1)')
    .option('--longest <minutes>', 'skip scenarios that last longer than this', '2m')
    .option('--toxiproxy <url>', 'API URL of a running Toxiproxy to use')
    .addHelpText(
      'after',
      '\nExit codes:\n  0    the verdicts agree\n  1    a verdict differs\n  2    invalid input\n  3    the lab itself failed\n' +
        '  4    the machine was too busy for a comparison\n  130  interrupted',
    )
    .action(async (positionals: string[], options: ParityArguments) => {
      const { parityCommand } = await import('../scenarios/parity.ts');
      const simulated: Runner = async (...arguments_) => (await cli.loadRunner())(...arguments_);
      cli.exitWith(await parityCommand(positionals, options, cli.env, simulated));
    });
}
