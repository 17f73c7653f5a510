// The entry point of `npm run bench [section[=number]...]`; see README.md. The benchmarks print measurements
// and assert nothing.

import { cpus } from 'node:os';
import { fileURLToPath } from 'node:url';
import { Command } from 'commander';
import { benchArchive } from './archive/load.ts';
import { benchArchiveReads } from './archive/reads.ts';
import { BREADTH_CASES, type CaseName } from './breadth/catalog.ts';
import { benchBreadth } from './breadth.ts';
import { benchBusyApp } from './busy-app.ts';
import { benchCredentials } from './credentials.ts';
import { OPERATIONS, type Operation } from './distance/workload.ts';
import { benchDistance } from './distance.ts';
import { benchFidelity } from './fidelity.ts';
import { benchGroups } from './groups.ts';
import { benchHistories } from './histories.ts';
import { benchInMemory } from './in-memory.ts';
import { benchLadder } from './ladder.ts';
import { benchLimits, LIMIT_CASE_NAMES } from './limits.ts';
import { benchManyGroups } from './many-groups.ts';
import { benchMemory } from './memory.ts';
import { benchPeers } from './peers.ts';
import { measureBacklogs } from './queues/backlog.ts';
import { benchQueues } from './queues.ts';
import { benchSilentLeader } from './silent-leader.ts';
import { benchStorage } from './storage.ts';
import { HEAP_VARIABLE } from './support/ipc.ts';
import { showingProgress } from './support/progress.ts';
import { reportingStealTime } from './support/steal-time.ts';
import { benchSustained } from './sustained.ts';
import { benchTables, TABLE_LOADS } from './tables.ts';

/**
 * The directory for benchmark data. It is inside the checkout, so the benchmarks measure the checkout's disk.
 */
const scratch = fileURLToPath(new URL('../../.kontiki/bench', import.meta.url));
const sections: Readonly<Record<string, (size?: number) => void | Promise<void>>> = {
  breadth: (rounds = 5) => benchBreadth(scratch, (flags.case ?? BREADTH_CASES) as CaseName[], rounds, flags),
  peers: (rounds) => benchPeers(scratch, rounds, flags),
  tables: (trials = 5) => benchTables(scratch, 0, flags.load ?? TABLE_LOADS, flags.other, trials),
  'tables-apart': (roundTripMs = 2) =>
    benchTables(scratch, roundTripMs, flags.load ?? TABLE_LOADS, flags.other, 5),
  ladder: (trials = 5) => benchLadder(scratch, flags.other, trials),
  'in-memory': (rounds = 7) => benchInMemory(rounds, flags),
  credentials: (rounds = 240) => benchCredentials(scratch, rounds),
  queues: (rounds = 7) => benchQueues(scratch, rounds),
  'queue-backlog': () => measureBacklogs(),
  distance: async (roundTripMs) => {
    for (const each of roundTripMs === undefined ? [2, 20] : [roundTripMs])
      await benchDistance(scratch, each, (flags.load ?? OPERATIONS) as Operation[], flags);
  },
  'silent-leader': (freezes = 30) => benchSilentLeader(scratch, freezes),
  'busy-app': (rounds = 3) => benchBusyApp(scratch, rounds),
  limits: () => benchLimits(scratch, flags.case ?? LIMIT_CASE_NAMES),
  groups: async (count) => {
    await benchGroups(scratch, count ?? 1000);
    for (const each of count === undefined ? [1000, 10_000] : [count]) await benchManyGroups(each);
  },
  archive: (rounds = 6) => benchArchive(scratch, { rounds, minutes: 0 }),
  'archive-failover': (minutes = 10) => benchArchive(scratch, { rounds: 0, minutes }),
  'archive-reads': (rows = 1_000_000) => benchArchiveReads(scratch, rows),
  histories: (calls = 1000) => benchHistories(calls),
  memory: () => benchMemory(),
  storage: () => benchStorage(scratch),
  sustained: (gigabytes = 10) => benchSustained(scratch, gigabytes),
  fidelity: (runs = 15) => benchFidelity(runs),
};
const addTo = (names: string, earlier: string[] = []): string[] => [...earlier, ...names.split(',')];
const program = new Command('npm run bench --')
  .description(
    'Run the benchmarks. They assert nothing. bench/README.md describes each section and its size.',
  )
  .argument('[section[=size]...]', `${Object.keys(sections).join(', ')} (default: all)`)
  .option(
    '--case <names>',
    `the cases of breadth: ${BREADTH_CASES.join(', ')}; or of limits: ${LIMIT_CASE_NAMES.join(', ')}`,
    addTo,
  )
  .option(
    '--load <names>',
    `the loads of distance: ${OPERATIONS.join(', ')}; or of tables: ${TABLE_LOADS.join(', ')}`,
    addTo,
  )
  .option('--heap', 'first allocate two million objects in each process, as an application would')
  .option('--short', 'run breadth, distance, in-memory and peers briefly, for rough figures')
  .option(
    '--other <checkout>',
    'the built checkout with which breadth, distance, ladder and tables compare this one',
  )
  .option('--publish', 'write the results of breadth or peers into the documentation')
  .option('--from <file>', 'take the results of peers from this file instead of measuring')
  .showHelpAfterError('See `npm run bench -- --help` for usage.')
  .exitOverride(({ exitCode }) => process.exit(exitCode && 2))
  .parse();
const flags = program.opts<{
  case?: string[];
  load?: string[];
  heap?: boolean;
  short?: boolean;
  other?: string;
  publish?: boolean;
  from?: string;
}>();
if (flags.heap) process.env[HEAP_VARIABLE] = '2000000';
const requested = new Map(program.args.map((argument) => parseSection(argument)));
const knownLoads: readonly string[] = [...requested.keys()].some((name) => name.startsWith('tables'))
  ? TABLE_LOADS
  : OPERATIONS;
const knownCases: readonly string[] = requested.has('breadth') ? BREADTH_CASES : LIMIT_CASE_NAMES;
const unknown = [...requested.keys()].filter((name) => !Object.hasOwn(sections, name));
if (unknown.length > 0) {
  console.error(`unknown section ${unknown.join(', ')}; expected one of ${Object.keys(sections).join(', ')}`);
  process.exitCode = 2;
} else if (flags.case !== undefined && requested.has('breadth') === requested.has('limits')) {
  console.error('--case applies to one section; name either breadth or limits');
  process.exitCode = 2;
} else if (flags.case?.some((name) => !knownCases.includes(name))) {
  console.error(`--case: expected one of ${knownCases.join(', ')}`);
  process.exitCode = 2;
} else if (flags.load?.some((name) => !knownLoads.includes(name))) {
  console.error(`--load: expected one of ${knownLoads.join(', ')}`);
  process.exitCode = 2;
} else if (flags.publish && flags.heap) {
  console.error('--publish: the published tables are those without an application heap; leave out --heap');
  process.exitCode = 2;
} else if (flags.publish && flags.short) {
  console.error('--publish: the figures of a --short run are too rough to publish; leave out --short');
  process.exitCode = 2;
} else if (flags.publish && flags.case !== undefined) {
  console.error('--publish: the published table has all cases; leave out --case');
  process.exitCode = 2;
} else if (flags.publish && !requested.has('peers') && !requested.has('breadth')) {
  console.error('--publish applies to two sections; name breadth or peers');
  process.exitCode = 2;
} else if (flags.from !== undefined && !requested.has('peers')) {
  console.error('--from applies to one section; name peers');
  process.exitCode = 2;
} else {
  console.log(`Node ${process.version}, ${cpus().length} x ${cpus()[0]?.model ?? 'unknown processor'}`);
  for (const [name, run] of Object.entries(sections)) {
    if (requested.size === 0 || requested.has(name))
      await showingProgress(name, () => reportingStealTime(() => run(requested.get(name))));
  }
}

/** Parses an argument such as `peers` or `peers=5`. */
function parseSection(argument: string): [name: string, size: number | undefined] {
  const [, name = '', size] = /^([a-z-]+)(?:=([1-9][0-9]*))?$/.exec(argument) ?? [null, argument];
  return [name, size === undefined ? undefined : Number(size)];
}
