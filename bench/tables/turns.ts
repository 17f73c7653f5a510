// Applies one load to several clusters in short turns, so that a drift in the machine's speed affects them alike.
import type { ChildProcess } from 'node:child_process';
import { callChild } from '../support/ipc.ts';
import type { TimedCalls } from '../support/load.ts';
import { percentile } from '../support/percentile.ts';
import { runHttpCallers } from './http-load.ts';
import type { Operation, ServerReply, ServerRequest } from './server-process.ts';

export interface Load {
  readonly operation: Operation;
  /** The callers on each server. */
  readonly callers: number;
  /** Whether each call arrives as an HTTP request of its own. */
  readonly isHttp?: boolean;
  /** Whether calls start at a fixed rate, which is half of what the callers reach on the slowest cluster. */
  readonly isHalf?: boolean;
  /** How long V8 needs to optimize Kontiki for this load, after the loads before it. */
  readonly warmSeconds: number;
  /** How long each cluster is measured, on average. */
  readonly seconds: number;
  /** A leader resets its draft in the pause after a turn, and its next writes then copy more. So writes need long turns. */
  readonly turnSeconds: number;
}

export interface Cluster {
  /** Whether the cluster does other work than the rest, as a peer or a step of the ladder does. It then gets equal time. */
  readonly isPeer: boolean;
  /** Whether every write has an idempotency key. */
  readonly hasKeys: boolean;
  readonly servers: readonly { readonly child: ChildProcess; readonly httpPort: number }[];
}

export interface Figures {
  readonly perSecond: number;
  /** The processor time of the three servers for one call. It leaves out the processes of a peer. */
  readonly callUs: number;
  readonly p99Ms: number;
}

interface Turn extends TimedCalls {
  readonly processorUs: number;
}

export const ask = callChild<ServerRequest, Required<ServerReply>>;

export async function measureInTurns(clusters: readonly Cluster[], load: Load): Promise<Figures[]> {
  const rounds = load.seconds / load.turnSeconds;
  const closed = (cluster: Cluster): Promise<Turn> => runTurn(cluster, load, null);
  const warmed = await takeTurns(clusters, load.warmSeconds / load.turnSeconds, closed);
  if (!load.isHalf) return takeTurns(clusters, rounds, closed);
  const perSecond = Math.min(...warmed.map((figures) => figures.perSecond)) / 2;
  return takeTurns(clusters, rounds, (cluster) => runTurn(cluster, load, perSecond));
}

/**
 * The next of Kontiki's turns goes to the cluster that has made the fewest calls. All of them thus get equal work, and so
 * have equally warm code, as many idempotency records and as many snapshots. A peer gets one turn in each round. The order is
 * random, because a cluster's background work slows the turn after its own.
 */
async function takeTurns(
  clusters: readonly Cluster[],
  rounds: number,
  run: (cluster: Cluster) => Promise<Turn>,
): Promise<Figures[]> {
  const tallies = clusters.map((cluster) => ({ cluster, calls: 0, turns: [] as Turn[] }));
  const members = shuffled(tallies).filter(({ cluster }) => !cluster.isPeer);
  for (let round = 0; round < rounds; round += 1)
    for (const own of shuffled(tallies)) {
      const next = own.cluster.isPeer ? own : members.reduce((a, b) => (b.calls < a.calls ? b : a));
      const turn = await run(next.cluster);
      next.calls += turn.latenciesMs.length;
      next.turns.push(turn);
    }
  return tallies.map(({ calls, turns }) => ({
    perSecond: (1000 * calls) / sum(turns.map(({ elapsedMs }) => elapsedMs)),
    callUs: sum(turns.map(({ processorUs }) => processorUs)) / calls,
    p99Ms: percentile(Float64Array.from(turns.flatMap(({ latenciesMs }) => latenciesMs)), 0.99),
  }));
}

/** @param perSecond - The rate of an open loop on all servers together, or null for the callers of the load. */
async function runTurn({ servers, hasKeys }: Cluster, load: Load, perSecond: number | null): Promise<Turn> {
  const { callers, isHttp, turnSeconds: seconds } = load;
  const operation = hasKeys ? 'keyed' : load.operation;
  const usage = async (): Promise<number> =>
    sum(
      await Promise.all(servers.map(async ({ child }) => (await ask(child, { kind: 'usage' })).processorUs)),
    );
  const before = await usage();
  const runs = await Promise.all(
    servers.map(({ child, httpPort }): Promise<TimedCalls> => {
      if (isHttp) return runHttpCallers(httpPort, operation, callers, seconds);
      return perSecond === null
        ? ask(child, { kind: 'load', operation, callers, seconds })
        : ask(child, { kind: 'offer', operation, perSecond: perSecond / servers.length, seconds });
    }),
  );
  return {
    latenciesMs: runs.flatMap(({ latenciesMs }) => latenciesMs),
    elapsedMs: Math.max(...runs.map(({ elapsedMs }) => elapsedMs)),
    processorUs: (await usage()) - before,
  };
}

function shuffled<Item>(items: readonly Item[]): Item[] {
  return items
    .map((item) => ({ item, rank: Math.random() }))
    .sort((a, b) => a.rank - b.rank)
    .map(({ item }) => item);
}

function sum(values: readonly number[]): number {
  return values.reduce((total, value) => total + value, 0);
}
