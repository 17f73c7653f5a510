// Measures what an application of `start()` pays, beside another build and beside the systems that do the same work.
import { mkdirSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join, resolve } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { nodeClock } from '../src/platform/system/node-clock.ts';
import { bestConnections, startEtcd } from './etcd.ts';
import type { ServiceOperation } from './processes/service-process.ts';
import { startDqlite } from './sql.ts';
import { measureCalls } from './support/load.ts';
import { median } from './support/percentile.ts';
import { inScratchDirectory } from './support/scratch-directory.ts';
import { ServiceCluster } from './support/service-cluster.ts';
import { row } from './support/table.ts';
import { anyName, SELECT_USER, USERS } from './support/users-table.ts';

interface Load {
  readonly name: string;
  readonly operation: ServiceOperation;
  readonly callers: number;
  /** Whether every instance has that many callers at the same time. Otherwise the instances take turns. */
  readonly isEverywhere?: boolean;
  readonly peer?: 'dqlite' | 'etcd' | 'libSQL';
}

interface Peer {
  perSecond(load: Load): Promise<number>;
  close(): unknown;
}

const LOADS: readonly Load[] = [
  { name: 'puts/s, 64', operation: 'put', callers: 64, peer: 'etcd' },
  { name: 'SELECT/s, 64', operation: 'select', callers: 64, peer: 'dqlite' },
  { name: 'local SELECT/s, 1', operation: 'local', callers: 1, peer: 'libSQL' },
  { name: 'transactions/s, 3 x 4', operation: 'increment', callers: 4, isEverywhere: true },
  { name: 'transactions/s, 64', operation: 'increment', callers: 64, peer: 'dqlite' },
];
const SECONDS = 1.5;
const WARM_SECONDS = 6;
/** The leases of earlier work end, and the job's first vote is taken, before the idle time begins. */
const SETTLE_SECONDS = 60;
const IDLE_SECONDS = 120;
const clock = nodeClock();

/** Runs the `service` benchmark. @param other - A checkout of another version, in which `npm ci` has run. */
export async function benchService(
  scratch: string,
  other: string | undefined,
  rounds: number,
): Promise<void> {
  const builds = [
    fileURLToPath(new URL('../..', import.meta.url)),
    ...(other === undefined ? [] : [resolve(other)]),
  ];
  console.log(`\nA service on three processes: medians of ${rounds} rounds, with the number of callers`);
  await inScratchDirectory({ scratch, name: 'service', bytesFree: 2e9 }, async (directory) => {
    const created: ServiceCluster[] = [];
    const create = (build: string): ServiceCluster => {
      const cluster = new ServiceCluster(build, join(directory, String(created.length)));
      created.push(cluster);
      return cluster;
    };
    try {
      row('', 'this', 'other', 'this/other', 'peer', '', 'this/peer');
      print(
        'empty start, CPU ms',
        await inTurns(
          rounds,
          builds.map((build) => () => emptyStartMs(create(build))),
        ),
      );
      print(
        'new cluster ready, ms',
        await inTurns(
          rounds,
          builds.map((build) => () => readyMs(create(build))),
        ),
      );
      const clusters = builds.map(create);
      await Promise.all(clusters.map((cluster) => cluster.startThree()));
      for (const load of LOADS) await compare(load, clusters, join(directory, load.operation), rounds);
      print(
        'loaded member, MiB',
        clusters.map((cluster) => cluster.residentKibMax / 1024),
      );
      print('idle member writes, B/s', await Promise.all(clusters.map(idleBytesPerSecond)));
    } finally {
      await Promise.all(created.map((cluster) => cluster.close()));
    }
  });
}

async function compare(
  load: Load,
  clusters: readonly ServiceCluster[],
  directory: string,
  rounds: number,
): Promise<void> {
  const { operation, callers } = load;
  const peer = await startPeer(load, directory);
  try {
    for (const cluster of clusters)
      await cluster.measure('all', operation, Math.min(callers, 16), WARM_SECONDS);
    const ours = clusters.map(
      (cluster) => (round: number) =>
        cluster.measure(load.isEverywhere ? 'all' : round % 3, operation, callers, SECONDS),
    );
    const rates = await inTurns(rounds, peer === null ? ours : [...ours, () => peer.perSecond(load)]);
    print(load.name, rates.slice(0, ours.length), load.peer, rates[ours.length]);
  } finally {
    await peer?.close();
  }
}

async function startPeer({ peer, operation, callers }: Load, directory: string): Promise<Peer | null> {
  if (peer === undefined) return null;
  mkdirSync(directory);
  if (peer === 'libSQL') return startLibsql(directory);
  if (peer === 'dqlite') {
    const dqlite = await startDqlite(join(directory, 'dqlite'));
    return (
      dqlite && {
        close: dqlite.close,
        perSecond: async () => (await dqlite.request(operation, callers, SECONDS)).perSecond,
      }
    );
  }
  const etcd = await startEtcd(directory);
  if (etcd === null) return null;
  const connections = await bestConnections(
    etcd,
    { operation: 'propose', callers, seconds: SECONDS },
    [1, 4, 16],
  );
  return {
    close: etcd.close,
    perSecond: async () => (await etcd.run('propose', callers, SECONDS, connections)).perSecond,
  };
}

/** `@libsql/client` is installed with the adapter for Kysely, which the tests use. */
async function startLibsql(directory: string): Promise<Peer> {
  const db = createRequire(import.meta.url)('@libsql/client').createClient({
    url: `file:${join(directory, 'local.db')}`,
  });
  await db.executeMultiple(`PRAGMA journal_mode = WAL; ${USERS}`);
  const select = (): Promise<unknown> => db.execute({ sql: SELECT_USER, args: [anyName()] });
  return {
    close: () => db.close(),
    perSecond: async ({ callers }) => (await measureCalls(select, callers, SECONDS)).perSecond,
  };
}

function emptyStartMs(cluster: ServiceCluster): Promise<number> {
  return cluster.start('alone', { allowStandalone: true }).finally(() => cluster.close());
}

async function readyMs(cluster: ServiceCluster): Promise<number> {
  const beganAt = clock.now();
  await cluster.startThree();
  const elapsedMs = clock.now() - beganAt;
  await cluster.close();
  return elapsedMs;
}

async function idleBytesPerSecond(cluster: ServiceCluster): Promise<number> {
  await cluster.scheduleYearlyJob();
  await sleep(1000 * SETTLE_SECONDS);
  const before = cluster.usage('io', 'write_bytes');
  await sleep(1000 * IDLE_SECONDS);
  return (cluster.usage('io', 'write_bytes') - before) / IDLE_SECONDS;
}

/** Returns the median of each measurement. They take turns, so that a change in the machine's speed affects them alike. */
async function inTurns(
  rounds: number,
  measurements: readonly ((round: number) => Promise<number>)[],
): Promise<number[]> {
  const results = measurements.map((): number[] => []);
  for (let round = 0; round < rounds; round += 1)
    for (const [at, measure] of measurements.entries()) results[at]?.push(await measure(round));
  return results.map(median);
}

function print(name: string, [own = 0, other]: readonly number[], peerName = '', peer?: number): void {
  const figure = (value: number): string => Math.round(value).toLocaleString('en');
  const beside = (value: number | undefined): string[] =>
    value === undefined ? ['-', '-'] : [figure(value), (own / value).toFixed(2)];
  row(name, figure(own), ...beside(other), peerName, ...beside(peer));
}
