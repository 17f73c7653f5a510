import type { Cli } from '../cli.ts';

export function registerList(cli: Cli): void {
  cli
    .command('list')
    .description('List the built-in scenarios, which `kontiki run` accepts by name.')
    .action(async () => {
      const { listCommand } = await import('../scenarios/list.ts');
      cli.exitWith(listCommand(cli.env));
    });
}
