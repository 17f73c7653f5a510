import type { CommandDefinition } from '../../command.ts';

const simulatedSubjects = {
  '--app <module>':
    'run your service in simulated time; the module exports the options of serviceUnderFaults by default',
  '--machine <module>':
    'run your state machine in simulated time; the module exports the options of underFaults by default',
} as const;

const variants = {
  '--set <path=values>': {
    help: 'override a setting of the file, as in cluster.replicas=3,5 or timeline.0.for=1s,5s; each combination of values is a variant',
    repeats: true,
  },
} as const;

export const run = {
  name: 'run',
  description: 'Run scenarios: inject faults into a cluster and check safety and expectations.',
  usage: '<scenarios...> [options]',
  parameters: {
    '[scenarios...]': 'YAML files, folders, patterns such as "*.yaml", or names from `kontiki list`',
    ...simulatedSubjects,
    '--command <command>':
      'run your program on real processes; it takes its id, members and directory from the KONTIKI_* variables, and gets a PORT',
    '--test <command>':
      'with --command: run this during the faults, with the addresses in LAB_URLS, for LAB_DURATION_MS; it must exit with 0',
    '--seed <n>': 'first seed (default: 1); the same seed gives the same run',
    '--runs <n>': 'number of consecutive seeds to run (default: 1)',
    ...variants,
    '--jobs <n>': 'number of parallel runs (default: one per core); does not affect the results',
    '--json <file>': 'also write the results as JSON; with -, print only the JSON to stdout',
    '--junit <file>': 'also write the results as JUnit XML, for CI servers',
    '--report <file>':
      'also write an HTML report with the distributions of the runs, and a timeline of the worst',
    '--no-report': 'write no HTML reports (by default, violations are reported in kontiki-reports/)',
    '--world <name>':
      'where to run: simulated (default), or processes (real processes, disks and sockets on this machine)',
    '--toxiproxy <url>': 'on real processes: API URL of a running Toxiproxy to use',
    '--replica <id=folder>': {
      help: 'with --world processes: run this replica from another build; repeat for the same id to switch builds when it restarts after a `close` fault',
      repeats: true,
    },
  },
  // Do not let the argument parser refuse unknown options. `kontiki run` reports them itself, together with
  // all other invalid arguments.
  allowsUnknownOptions: true,
  help: `
Without --app, --machine or --command, a scenario runs a built-in key-value store.
Use \`replay\` to see one run step by step, \`parity\` to compare the simulator with
real processes, and \`fuzz\` to generate random scenarios.

  kontiki run partition-leader --runs 20
  kontiki run three-regions --set cluster.replicas=3,5 --set workload.clients=3
  kontiki run partition-leader --app faults.mjs
  kontiki run chaos.yaml --command "node server.mjs" --test "node load.mjs"

Exit codes:
  0    all runs passed
  1    violation, or an inconclusive run
  2    invalid input
  3    the lab itself failed
  4    on real processes: the machine was too busy to check time bounds,
       and all other checks passed
  130  interrupted`,
} as const satisfies CommandDefinition;

export const list = {
  name: 'list',
  description: 'List the built-in scenarios, which `kontiki run` accepts by name.',
  help: `
Each line has a name, the options of \`run\` that can put your own code under that
scenario, and a description.

  kontiki list
  kontiki list | grep -e --command`,
} as const satisfies CommandDefinition;

export const replay = {
  name: 'replay',
  description: 'Show one run of a scenario step by step.',
  usage: '<scenario> [--seed <n>] [--from <time>] [--until <time>]',
  parameters: {
    '<scenario>': 'a YAML file, or a name from `kontiki list`',
    ...simulatedSubjects,
    '--seed <n>': { help: 'seed of the run; the same seed gives the same run', default: '1' },
    '--set <path=value>': { help: 'override a setting of the file, as `kontiki run` does', repeats: true },
    '--from <time>': {
      help: 'print only events from this time on, measured from the start of the run, such as 4.2s',
      default: '0s',
    },
    '--until <time>': 'stop at this time (default: at the end of the run, or at a violation)',
  },
  help: `
Prints one line per event, with its time and replica, followed by the resulting
changes to that replica's state. Ends with the final state of each replica.
With --app, it prints the application's calls instead. With --machine, it runs
only the case that fails, which may need no cluster, so you can log or debug it.

  kontiki replay partition-leader --seed 7 --from 4s --until 5s

Exit codes:
  0    replayed, whatever the verdict of the run
  2    invalid input
  3    the lab itself failed
  130  interrupted`,
} as const satisfies CommandDefinition;

export const schema = {
  name: 'schema',
  description: 'Print the JSON Schema for scenario files.',
  parameters: {
    '--markdown': 'print a Markdown reference of every setting instead, with examples',
  },
  help: `
  kontiki schema > scenario.schema.json`,
} as const satisfies CommandDefinition;

export const parity = {
  name: 'parity',
  description: 'Run scenarios in the simulator and on real processes, and compare the results.',
  usage: '<scenarios...> [options]',
  parameters: {
    '[scenarios...]': 'YAML files, folders, patterns such as "*.yaml", or names from `kontiki list`',
    '--seed <n>': 'seed for both runs (default: 1)',
    ...variants,
    '--longest <duration>': { help: 'skip scenarios that last longer than this', default: '2m' },
    '--toxiproxy <url>': 'API URL of a running Toxiproxy to use',
  },
  help: `
  kontiki parity partition-leader persist-failure

Exit codes:
  0    the verdicts agree
  1    a verdict differs
  2    invalid input
  3    the lab itself failed
  4    the machine was too busy for a comparison
  130  interrupted`,
} as const satisfies CommandDefinition;
