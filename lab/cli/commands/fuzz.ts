import type { Cli } from '../cli.ts';
import type { FuzzArguments } from '../fuzzing/fuzz-request.ts';

export function registerFuzz(cli: Cli): void {
  cli
    .command('fuzz')
    .description('Run random scenarios, and shrink and save those that violate a property.')
    .option('--time <duration>', 'how long to fuzz, not counting the time spent shrinking failures', '60s')
    .option('--seed <n>', 'seed for the whole fuzzing campaign (default: a new one each time)')
    .option('--jobs <n>', 'number of threads (default: one per core); does not affect which scenarios run')
    .option('--runs <n>', 'stop after this many runs, unless --time expires first')
    .option('--shard <i/n>', 'run part i of a campaign split across n machines, such as 1/4')
    .option('--out <dir>', 'directory for failing scenarios', 'scenarios/found')
    .option(
      '--machine <file>',
      'fuzz your own state machine: a module whose default export is the options of `underFaults`',
    )
    .option(
      '--no-guided',
      'generate every scenario from scratch instead of mutating those that reached new states',
    )
    .addHelpText('after', FUZZ_HELP)
    .action(async (options: FuzzArguments) => {
      if (options.machine !== undefined) {
        const { fuzzMachineCommand } = await import('../fuzzing/fuzz-machine.ts');
        cli.exitWith(await fuzzMachineCommand({ ...options, machine: options.machine }, cli.env));
        return;
      }
      const { fuzzCommand } = await import('../fuzzing/fuzz.ts');
      cli.exitWith(await fuzzCommand(options, cli.env));
    });
}

const FUZZ_HELP = `
Generates clusters of 1 to 5 replicas with random clients and faults of every
kind, and runs them in the simulator. Scenarios that reach new states are kept
and mutated into further scenarios. Each kind of violation is reported once,
with its scenario shrunk as far as possible. Ctrl-C stops fuzzing and saves the
failures found so far.

  kontiki fuzz --time 10m
  kontiki fuzz --time 8m --shard 2/4 --seed 7
  kontiki fuzz --machine ./test/inventory.faults.js --time 5m

Exit codes:
  0    no violation found
  1    violation found
  2    invalid input
  3    the lab itself failed
  130  interrupted`;
