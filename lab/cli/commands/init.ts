import type { Cli } from '../cli.ts';

export function registerInit(cli: Cli): void {
  cli
    .command('init')
    .description('Create a small working project: a state machine, three servers and a fault-injection test.')
    .argument('[folder]', 'project directory; created if it does not exist', '.')
    .action(async (folder: string) => {
      const { initCommand } = await import('../starting/init.ts');
      cli.exitWith(initCommand(folder, cli.env));
    });
}
