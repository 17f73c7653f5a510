import type { CommandDefinition } from '../../command.ts';

export const fuzz = {
  name: 'fuzz',
  description: 'Run random scenarios, and shrink and save those that violate a property.',
  parameters: {
    '--time <duration>': {
      help: 'how long to fuzz, not counting the time spent shrinking failures',
      default: '60s',
    },
    '--seed <n>': 'seed for the whole fuzzing campaign (default: a new one each time)',
    '--jobs <n>': 'number of threads (default: one per core); does not affect which scenarios run',
    '--runs <n>': 'stop after this many runs, unless --time expires first',
    '--shard <i/n>': 'run part i of a campaign split across n machines, such as 1/4',
    '--focus <feature>': 'run only small, short scenarios with this feature, such as sessions or tcp',
    '--situations': 'list how many runs reached each situation (only in a clone of Kontiki)',
    '--out <dir>': { help: 'directory for failures', default: 'scenarios/found' },
    '--json <file>': 'also write the result as JSON, for `kontiki merge`',
    '--fail-fast': 'stop at the first violation',
    '--no-shrink': 'save failing scenarios as they were generated',
    '--machine <file>':
      'fuzz your own state machine: a module whose default export is the options of `underFaults`',
  },
  ignores: [{ options: ['--fail-fast'], with: '--machine' }],
  help: `
Generates clusters of 1 to 5 replicas with random clients and faults of every
kind, and runs them in the simulator. Each kind of violation is reported once,
with its scenario shrunk as far as possible. Ctrl-C stops fuzzing and saves the
failures found so far. A run that does not end is reported as a livelock.

With --machine, the first failure ends the search. It is saved as a module that
repeats only that failure when you pass it as --machine.

  kontiki fuzz --time 10m
  kontiki fuzz --focus persistence
  kontiki fuzz --time 8m --shard 2/4 --seed 7
  kontiki fuzz --machine ./test/inventory.faults.js --time 5m

Exit codes:
  0    no violation found
  1    violation found
  2    invalid input, or --time expired before the first run
  3    the lab itself failed
  130  interrupted`,
} as const satisfies CommandDefinition;

export const merge = {
  name: 'merge',
  description: 'Combine the results of the shards of a fuzzing campaign.',
  parameters: {
    '<results...>': 'the files that `kontiki fuzz --shard <i/n> --json <file>` wrote, one for each shard',
    '--out <dir>': { help: 'directory for failing scenarios', default: 'scenarios/found' },
    '--situations': 'list how many runs reached each situation',
    '--junit <file>': 'also write the result as JUnit XML, for CI servers',
  },
  help: `
Checks that the files are all the shards of one campaign, adds up their runs,
and reports each kind of violation once, with its smallest scenario.

  kontiki fuzz --seed 7 --shard 1/2 --json shard-1.json
  kontiki fuzz --seed 7 --shard 2/2 --json shard-2.json
  kontiki merge shard-*.json --junit fuzz.xml

Exit codes:
  0    every shard finished, and none found a violation
  1    violation found
  2    invalid input, or a shard is missing, was interrupted or made no runs
  3    a file could not be written`,
} as const satisfies CommandDefinition;

export const soak = {
  name: 'soak',
  description: 'Inject random faults into real processes over a long period, and track their resource use.',
  parameters: {
    '--time <duration>': { help: 'how long to run, such as 30s, 10m or 8h', default: '10m' },
    '--seed <n>': { help: 'seed for the choice and timing of faults', default: '1' },
  },
  help: `
This command uses real time, while \`kontiki fuzz\` simulates many short runs.

  kontiki soak --time 1h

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
  130  interrupted before the first fault`,
} as const satisfies CommandDefinition;
