// Measures SQL writes when the servers are apart, beside another build and Postgres.
import { fork } from 'node:child_process';
import { join, resolve } from 'node:path';
import { freePorts } from '../lab/worlds/world/processes/free-ports.ts';
import { kontiki } from './distance/kontiki.ts';
import { Postgres } from './distance/postgres.ts';
import { CALLERS, type Operation, type Rate, type System } from './distance/workload.ts';
import { callChild, killChild } from './support/ipc.ts';
import { median } from './support/percentile.ts';
import { findPostgres } from './support/postgres-servers.ts';
import { beginStep } from './support/progress.ts';
import { THIS_BUILD } from './support/project.ts';
import { inScratchDirectory } from './support/scratch-directory.ts';
import { row } from './support/table.ts';

const SHARED = { sharedCommits: true };

/** Runs the `distance` benchmark. The systems take turns, and each figure is the median of the rounds. */
export function benchDistance(
  scratch: string,
  roundTripMs: number,
  operations: readonly Operation[],
  { other, short = false }: { readonly other?: string; readonly short?: boolean },
): Promise<void> {
  console.log(
    `\nSQL calls per second, with round trips of ${roundTripMs} ms and ${CALLERS} callers on each of three servers`,
  );
  return inScratchDirectory({ scratch, name: 'distance', bytesFree: 2e9 }, async (directory) => {
    const systems = systemsIn(directory, other);
    const proxy = fork(new URL('distance/links-process.js', import.meta.url));
    beginStep('starting the clusters');
    try {
      for (const system of systems.values()) {
        const ports = await freePorts(6);
        const links = ports.splice(3).map((near, at) => ({ near, far: ports[at] as number }));
        await callChild(proxy, { kind: 'open', links, roundTripMs });
        await system.start(links);
      }
      await compare(systems, operations, short ? { rounds: 1, seconds: 1 } : { rounds: 3, seconds: 3 });
    } finally {
      await Promise.all([...systems.values()].map((system) => system.close()));
      await killChild(proxy);
    }
  });
}

function systemsIn(directory: string, other: string | undefined): Map<string, System> {
  const systems = new Map([
    ['this', kontiki(THIS_BUILD, join(directory, 'this'))],
    ['shared', kontiki(THIS_BUILD, join(directory, 'shared'), SHARED)],
  ]);
  const programs = findPostgres();
  if (other !== undefined) {
    systems.set('other', kontiki(resolve(other), join(directory, 'other')));
    systems.set('other shared', kontiki(resolve(other), join(directory, 'other-shared'), SHARED));
  }
  if (programs === undefined) console.log('  Skipped Postgres: `apt-get install postgresql` provides it');
  else systems.set('Postgres', new Postgres(programs, join(directory, 'postgres')));
  return systems;
}

async function compare(
  systems: ReadonlyMap<string, System>,
  operations: readonly Operation[],
  { rounds, seconds }: { rounds: number; seconds: number },
): Promise<void> {
  const sum = (rates: readonly Rate[], field: keyof Rate): number =>
    rates.reduce((total, rate) => total + rate[field], 0);
  row('', ...systems.keys());
  for (const operation of operations) {
    beginStep(operation);
    const columns = [...systems.values()].map((system) => ({ system, runs: [] as Rate[][] }));
    // The first round is not counted, because V8 is still compiling the hot code.
    for (const { system } of columns) await system.measure(operation, seconds);
    for (let round = 0; round < rounds; round += 1)
      for (const { system, runs } of columns) runs.push(await system.measure(operation, seconds));
    const rateOf = (runs: readonly Rate[][]): string =>
      runs.flat().length === 0 ? '' : median(runs.map((rates) => sum(rates, 'perSecond'))).toFixed(0);
    row(operation, ...columns.map(({ runs }) => rateOf(runs)));
    const failed = columns.map(({ runs }) => sum(runs.flat(), 'failed'));
    if (failed.some((count) => count > 0)) row('  failed calls', ...failed.map(String));
  }
}
