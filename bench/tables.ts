// Measures a definition through `start()`, beside another build, Postgres and Redis.
import { type ChildProcess, fork } from 'node:child_process';
import { join, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { freePorts } from '../lab/world/processes/free-ports.ts';
import { callChild, killChild } from './support/ipc.ts';
import { median } from './support/percentile.ts';
import { findPostgres } from './support/postgres-servers.ts';
import { inScratchDirectory } from './support/scratch-directory.ts';
import { row } from './support/table.ts';
import { httpRate } from './tables/http-load.ts';
import type { Operation, ServerReply, ServerRequest } from './tables/server-process.ts';
import { hasRedis, kontiki, postgres, redis, type System } from './tables/systems.ts';

interface Load {
  readonly operation: Operation;
  /** The callers on each server. */
  readonly callers: number;
  /** Whether each call arrives as an HTTP request of its own. */
  readonly isHttp?: boolean;
  /** How long V8 needs to optimize Kontiki for this load, after the loads before it. */
  readonly warmSeconds: number;
}

const LOADS: Readonly<Record<string, Load>> = {
  writes: { operation: 'write', callers: 16, warmSeconds: 25 },
  lookups: { operation: 'lookup', callers: 16, warmSeconds: 12 },
  local: { operation: 'local', callers: 16, warmSeconds: 5 },
  pages: { operation: 'page', callers: 16, warmSeconds: 8 },
  'lone-writes': { operation: 'write', callers: 1, warmSeconds: 2 },
  'lone-lookups': { operation: 'lookup', callers: 1, warmSeconds: 2 },
  'http-writes': { operation: 'write', callers: 16, isHttp: true, warmSeconds: 8 },
  'http-lookups': { operation: 'lookup', callers: 16, isHttp: true, warmSeconds: 5 },
  // The records of the keys stay in memory, so this load is the last.
  keyed: { operation: 'keyed', callers: 16, warmSeconds: 12 },
};
export const TABLE_LOADS: readonly string[] = Object.keys(LOADS);

const [ROUNDS, SECONDS] = [9, 1];
const thisBuild = fileURLToPath(new URL('../..', import.meta.url));
const ask = callChild<ServerRequest, Required<ServerReply>>;

interface Server {
  readonly child: ChildProcess;
  readonly httpPort: number;
}

/** Runs the `tables` benchmark. The systems take turns, and each figure is the median of the rounds. */
export function benchTables(
  scratch: string,
  roundTripMs: number,
  loads: readonly string[],
  other: string | undefined,
  isOnMain = false,
): Promise<void> {
  const distance = roundTripMs === 0 ? 'on the loopback' : `with round trips of ${roundTripMs} ms`;
  console.log(`\nCalls per second of three servers ${distance}, and the first column's rate divided by each`);
  return inScratchDirectory({ scratch, name: 'tables', bytesFree: 4e9 }, async (directory) => {
    const systems = isOnMain ? threadsIn(directory) : systemsIn(directory, other);
    const proxy = fork(new URL('distance/links-process.js', import.meta.url));
    const children = [proxy];
    try {
      const columns: Server[][] = [];
      for (const system of systems.values()) {
        const ports = await freePorts(6);
        const links = ports
          .splice(3)
          .map((near, at) => ({ near, far: roundTripMs === 0 ? near : (ports[at] as number) }));
        if (roundTripMs > 0) await callChild(proxy, { kind: 'open', links, roundTripMs });
        const opening = (await system.start(links)).map(async (access) => {
          const env = { ...process.env, KONTIKI_LOG_LEVEL: 'error' };
          const child = fork(new URL('tables/server-process.js', import.meta.url), { env });
          children.push(child);
          return { child, ...(await ask(child, { kind: 'open', ...access })) };
        });
        const servers = await Promise.all(opening);
        await ask((servers[0] as Server).child, { kind: 'fill' });
        columns.push(servers);
      }
      row('', ...systems.keys());
      for (const [name, load] of Object.entries(LOADS))
        if (loads.includes(name)) await compare(name, load, columns);
    } finally {
      await Promise.all(children.map(killChild));
      await Promise.all([...systems.values()].map((system) => system.close()));
    }
  });
}

function systemsIn(directory: string, other: string | undefined): Map<string, System> {
  const systems = new Map([['this', kontiki(thisBuild, join(directory, 'this'))]]);
  if (other !== undefined) systems.set('other', kontiki(resolve(other), join(directory, 'other')));
  addPostgres(systems, directory);
  if (hasRedis()) systems.set('Redis', redis(join(directory, 'redis')));
  else console.log('  Skipped Redis: `apt-get install redis-server` provides it');
  return systems;
}

/** The definition on the application's thread, beside the same one in the worker. */
function threadsIn(directory: string): Map<string, System> {
  const threads = ['main', 'worker'] as const;
  const systems = new Map<string, System>(
    threads.map((thread) => [thread, kontiki(thisBuild, join(directory, thread), thread)]),
  );
  addPostgres(systems, directory);
  return systems;
}

function addPostgres(systems: Map<string, System>, directory: string): void {
  const programs = findPostgres();
  if (programs === undefined) console.log('  Skipped Postgres: `apt-get install postgresql` provides it');
  else systems.set('Postgres', postgres(programs, join(directory, 'postgres')));
}

async function compare(name: string, load: Load, columns: readonly Server[][]): Promise<void> {
  const rounds: number[][] = [];
  for (const servers of columns) await rateOf(servers, load, load.warmSeconds);
  for (let round = 0; round < ROUNDS; round += 1) {
    const rates: number[] = [];
    for (const servers of columns) rates.push(await rateOf(servers, load, SECONDS));
    rounds.push(rates);
  }
  const medians = (figure: (rate: number, ours: number) => number): number[] =>
    columns.map((_, at) => median(rounds.map((rates) => figure(rates[at] as number, rates[0] as number))));
  row(
    name,
    ...medians((rate) => rate).map((rate) => rate.toLocaleString('en', { maximumSignificantDigits: 3 })),
  );
  row(
    '',
    '',
    ...medians((rate, ours) => ours / rate)
      .slice(1)
      .map((ratio) => ratio.toFixed(2)),
  );
}

async function rateOf(
  servers: readonly Server[],
  { operation, callers, isHttp }: Load,
  seconds: number,
): Promise<number> {
  const rates = servers.map(async ({ child, httpPort }) =>
    isHttp
      ? httpRate(httpPort, operation, callers, seconds)
      : (await ask(child, { kind: 'load', operation, callers, seconds })).perSecond,
  );
  return (await Promise.all(rates)).reduce((sum, rate) => sum + rate);
}
