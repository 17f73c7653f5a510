// Measures what each convenience adds to a durable write, from a bare counter up to the write that the guide teaches.
import { resolve } from 'node:path';
import { newSecret } from '../src/transport/tcp/tls/secret.ts';
import { THIS_BUILD } from './support/project.ts';
import { type Comparison, runTrials } from './tables/comparison.ts';
import type { NodeStep } from './tables/node-calls.ts';
import { cellsOf, printBesideFirst, printCells } from './tables/report.ts';
import { kontiki, type System } from './tables/systems.ts';
import { ROWS } from './tables/workload.ts';
import { LOADS } from './tables.ts';

/** Each step keeps the settings of those before it. A table of 500 rows fits into the processor's caches. */
const NODE_STEPS: Readonly<Record<string, Partial<NodeStep>>> = {
  'a counter': {},
  'callers on all members': { forwards: true },
  sessions: { hasSessions: true },
  'a definition, 500 rows': { replicate: 'commands', rows: 500 },
  '100,000 rows': { rows: ROWS },
  "replicate: 'writes'": { replicate: 'writes' },
  snapshots: { takesSnapshots: true },
};

const SECRET = newSecret();

/** Runs the `ladder` benchmark. With `other`, it compares that build with this one on the guide's calls instead. */
export async function benchLadder(scratch: string, other: string | undefined, count: number): Promise<void> {
  if (other !== undefined) return compareBuilds(scratch, resolve(other), count);
  const systems = steps();
  const writes = { ...LOADS.writes, warmSeconds: 8, seconds: 3 };
  console.log('\nDurable writes of 48 callers on three servers. Each step adds to the one before');
  const comparison = {
    systems: asPeers(systems),
    loads: { writes },
    roundTripMs: 0,
    heads: ['writes/s', 'processor µs of each'],
  };
  await runTrials(scratch, comparison, count, (trials) => {
    const columns = [cellsOf(trials, 'writes', 'perSecond'), cellsOf(trials, 'writes', 'callUs')];
    for (const [at, name] of Object.keys(systems).entries())
      printCells(
        name,
        columns.map((cells) => cells[at] ?? ''),
      );
  });
}

/** The steps differ tenfold in speed, so with equal work the fastest would get hardly any turn. */
function asPeers(systems: Comparison['systems']): Comparison['systems'] {
  return Object.fromEntries(
    Object.entries(systems).map(([name, make]) => [
      name,
      (directory: string) => ({ ...make(directory), isPeer: true }),
    ]),
  );
}

function steps(): Comparison['systems'] {
  const systems: Record<string, (directory: string) => System> = {};
  let below: NodeStep = { rows: 0 };
  for (const [name, added] of Object.entries(NODE_STEPS)) {
    const step = { ...below, ...added };
    systems[name] = (directory) => kontiki(THIS_BUILD, directory, step);
    below = step;
  }
  return {
    ...systems,
    'start()': (directory) => kontiki(THIS_BUILD, directory, 'main'),
    'the worker': (directory) => kontiki(THIS_BUILD, directory),
    'idempotency keys': (directory) => ({ ...kontiki(THIS_BUILD, directory), hasKeys: true }),
    'a secret': (directory) => ({ ...kontiki(THIS_BUILD, directory, 'worker', SECRET), hasKeys: true }),
  };
}

/** This build runs twice. The ratio of its two clusters is the *floor*: a smaller difference between builds means nothing. */
async function compareBuilds(scratch: string, other: string, count: number): Promise<void> {
  const systems: Comparison['systems'] = {
    this: (directory) => kontiki(THIS_BUILD, directory),
    'this again': (directory) => kontiki(THIS_BUILD, directory),
    other: (directory) => kontiki(other, directory),
    'with a secret': (directory) => kontiki(THIS_BUILD, directory, 'worker', SECRET),
  };
  const loads = { writes: LOADS.writes, lookups: LOADS.lookups, keyed: LOADS.keyed };
  console.log(`\nThis build beside itself and ${other}, and the first column divided by each`);
  await runTrials(scratch, { systems, loads, roundTripMs: 0 }, count, (trials, name) => {
    printBesideFirst(`${name}, per second`, trials, name, 'perSecond');
    printBesideFirst('  processor µs of each', trials, name, 'callUs');
  });
}
