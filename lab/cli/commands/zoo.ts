import type { Cli } from '../cli.ts';
import type { ZooArguments } from '../fuzzing/zoo.ts';

export function registerZoo(cli: Cli): void {
  cli
    .command('zoo')
    .description(
      'Mutation testing: plant known bugs in copies of this build, and check that `fuzz` finds them.',
    )
    .argument('[mutants...]', 'names of the mutants (known bugs) to test (default: all)')
    .option('--campaigns <n>', 'number of fuzzing campaigns per mutant, each with its own seed', '5')
    .option('--time <seconds>', 'time limit of each campaign', '60s')
    .option('--seed <n>', 'seed of the first campaign', '1')
    .option('--jobs <n>', 'number of mutants to test in parallel', '1')
    .option('--no-guided', 'generate every scenario from scratch, as in `kontiki fuzz`')
    .option('--no-shrink', 'do not shrink the scenario that caught a mutant')
    .addHelpText(
      'after',
      '\nExit codes:\n  0    every campaign caught its mutant\n  1    a mutant survived a campaign\n  2    invalid input\n  130  interrupted',
    )
    .action(async (names: string[], options: Omit<ZooArguments, 'names'>) => {
      const { zooCommand } = await import('../fuzzing/zoo.ts');
      cli.exitWith(await zooCommand({ names, ...options }, cli.env));
    });
}
