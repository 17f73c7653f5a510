import type { Cli } from '../cli.ts';

export function registerReplay(cli: Cli): void {
  cli
    .command('replay')
    .description('Show one run of a scenario step by step.')
    .usage('<scenario> [--seed <n>] [--from <time>] [--until <time>]')
    .argument('<scenario>', 'a YAML file, or a name from `kontiki list`')
    .option('--seed <n>', 'seed of the run; the same seed gives the same run', '1')
    .option(
      '--from <time>',
      'print only events from this time on, measured from the start of the run, such as 4.2s',
      '0s',
    )
    .option('--until <time>', 'stop at this time (default: at the end of the run, or at a violation)')
    .addHelpText('after', REPLAY_HELP)
    .action(async (file: string, options: { seed: string; from: string; until?: string }) => {
      const { replayCommand } = await import('../scenarios/replay.ts');
      cli.exitWith(await replayCommand({ file, ...options }, cli.env));
    });
}

const REPLAY_HELP = `
Prints one line per event, with its time and replica, followed by the resulting
changes to that replica's state. Ends with the final state of each replica.

  kontiki replay partition-leader --seed 7 --from 4s --until 5s

Exit codes:
  0    replayed, whatever the verdict of the run
  2    invalid input
  3    the lab itself failed
  130  interrupted`;
