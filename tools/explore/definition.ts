import type { CommandDefinition } from '../../cli/command.ts';

export const explore = {
  name: 'explore',
  description: 'Check the real Raft core in small clusters, exhaustively or at random.',
  parameters: {
    '[scopes...]': 'names of the scopes to explore (default: all)',
    '--random': 'fuzz bare cores with long random executions instead of exploring scopes',
    '--seed <n>': 'with --random: seed of the first run (default: 1)',
    '--runs <n>': 'with --random: number of runs (default: 1000)',
    '--list': 'describe the scopes, with their bounds and milestones, instead of exploring them',
    '--budget <name=n>': { help: 'change a bound, such as timeouts=3; can be repeated', repeats: true },
    '--time <duration>': { help: 'time limit of each search', default: '10m' },
    '--states <n>': 'stop a search once it has found this many states (default: no limit)',
    '--out <dir>': { help: 'directory for counterexamples', default: 'kontiki-reports' },
    '--replay <file>': 'replay a saved counterexample instead of searching',
    '--mutant <name>': 'search or replay in a copy of this build that has a bug from `npm run zoo`',
    '--zoo': 'check that each scope finds the planted bugs that it is meant to find',
  },
  lastValueWins: true,
  ignores: [
    { options: ['--time', '--states', '--out'], with: '--list' },
    { options: ['--time', '--states', '--out'], with: '--replay' },
    { options: ['--out'], with: '--zoo' },
  ],
  help: `
A scope is a cluster of three or four Raft cores in a prepared state, with
budgets for what may happen to it. The search tries every order of messages,
timeouts, disk writes and crashes within those budgets, and any message may be
lost. It checks Raft's safety properties after every step, and saves the
shortest execution that violates one. A scope passes only if its search finishes
and reaches all of its milestones. The same build always gives the same counts.

With --random, each run draws a cluster and some hundred steps, which include
leases, clock faults, damage and membership changes. The first run that fails is
shrunk and saved as a trace.

Budgets: timeouts, heartbeats, crashes, wipes, commands, reads, snapshots,
changes, aborts, joins, suspicions, duplicates, and messages (in flight at a
time). Raising one by 1 often makes a search ten times as large.

  npm run explore -- --list
  npm run explore -- --random --runs 100000
  npm run explore -- figure-8 reads
  npm run explore -- elections --budget timeouts=3 --time 1h
  npm run explore -- figure-8 --mutant commit-of-an-old-term
  npm run explore -- --replay kontiki-reports/figure-8.trace

Exit codes:
  0    every search finished without a violation; with --zoo, found its bug
  1    violation found, or milestone not reached; with --zoo, a bug was missed
  2    invalid input, or a trace with a step that is not possible
  3    the lab itself failed
  4    a search stopped at the limit of time, states or memory
  130  interrupted`,
} as const satisfies CommandDefinition;
