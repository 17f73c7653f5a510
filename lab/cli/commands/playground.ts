import type { Cli } from '../cli.ts';

export function registerPlayground(cli: Cli): void {
  cli
    .command('playground')
    .description('Step through a cluster in your browser, running the real Raft core.')
    .action(async () => {
      const { playgroundCommand } = await import('../starting/playground.ts');
      cli.exitWith(playgroundCommand(cli.env));
    });
}
