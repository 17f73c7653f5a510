// Measures a definition through `start()`, beside another build, Postgres and Redis.
import { resolve } from 'node:path';
import { findPostgres } from './support/postgres-servers.ts';
import { THIS_BUILD } from './support/project.ts';
import { type Comparison, runTrials } from './tables/comparison.ts';
import { printBesideFirst } from './tables/report.ts';
import { hasRedis, kontiki, postgres, redis } from './tables/systems.ts';
import type { Load } from './tables/turns.ts';

/** Snapshots and major collections come seconds apart, so a steady figure for writes needs much longer than one for reads. */
const LONG = { seconds: 12, turnSeconds: 1 };
const SHORT = { seconds: 1.5, turnSeconds: 0.25 };

export const LOADS = {
  writes: { operation: 'write', callers: 16, warmSeconds: 8, ...LONG },
  'half-writes': { operation: 'write', callers: 16, isHalf: true, warmSeconds: 0.5, ...SHORT },
  lookups: { operation: 'lookup', callers: 16, warmSeconds: 2, ...SHORT },
  local: { operation: 'local', callers: 16, warmSeconds: 0.5, ...SHORT },
  pages: { operation: 'page', callers: 16, warmSeconds: 1, ...SHORT },
  'lone-writes': { operation: 'write', callers: 1, warmSeconds: 0.5, ...SHORT },
  'lone-lookups': { operation: 'lookup', callers: 1, warmSeconds: 0.5, ...SHORT },
  'http-writes': { operation: 'write', callers: 16, isHttp: true, warmSeconds: 2, ...SHORT },
  'http-lookups': { operation: 'lookup', callers: 16, isHttp: true, warmSeconds: 1, ...SHORT },
  // The records of the keys stay in memory, so this load is the last.
  keyed: { operation: 'keyed', callers: 16, warmSeconds: 3, ...LONG },
} as const satisfies Record<string, Load>;
export const TABLE_LOADS: readonly string[] = Object.keys(LOADS);

type Systems = Comparison['systems'];

/** Runs the `tables` benchmark. */
export async function benchTables(
  scratch: string,
  roundTripMs: number,
  names: readonly string[],
  other: string | undefined,
  count: number,
): Promise<void> {
  const distance = roundTripMs === 0 ? 'on the loopback' : `with round trips of ${roundTripMs} ms`;
  console.log(`\nCalls per second of three servers ${distance}, and the first column divided by each`);
  const systems = databases(other);
  const loads: Comparison['loads'] = Object.fromEntries(
    Object.entries(LOADS).filter(([name]) => names.includes(name)),
  );
  await runTrials(scratch, { systems, loads, roundTripMs }, count, (trials, name) => {
    const isHalf = loads[name]?.isHalf;
    printBesideFirst(isHalf ? `${name}, p99 in ms` : name, trials, name, isHalf ? 'p99Ms' : 'perSecond');
    if (other !== undefined) printBesideFirst("  servers' processor µs", trials, name, 'callUs');
  });
}

function databases(other: string | undefined): Systems {
  const isRedisInstalled = hasRedis();
  if (!isRedisInstalled) console.log('  Skipped Redis: `apt-get install redis-server` provides it');
  return {
    this: (directory) => kontiki(THIS_BUILD, directory),
    ...(other !== undefined && {
      'this again': (directory) => kontiki(THIS_BUILD, directory),
      other: (directory) => kontiki(resolve(other), directory),
    }),
    ...postgresIfInstalled(),
    ...(isRedisInstalled && { Redis: redis }),
  };
}

function postgresIfInstalled(): Systems {
  const programs = findPostgres();
  if (programs !== undefined) return { Postgres: (directory) => postgres(programs, directory) };
  console.log('  Skipped Postgres: `apt-get install postgresql` provides it');
  return {};
}
