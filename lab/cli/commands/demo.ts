import type { Cli } from '../cli.ts';

export function registerDemo(cli: Cli): void {
  cli
    .command('demo')
    .description('Watch three replicas survive a partition and a crash.')
    .action(async () => {
      const { demoCommand } = await import('../starting/demo.ts');
      cli.exitWith(await demoCommand(cli.env));
    });
}
