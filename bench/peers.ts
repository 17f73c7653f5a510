// Compares Kontiki with other systems. The systems take turns at each load, so that their ratios stay valid when
// the machine's speed drifts.
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { etcdCluster, kontikiCluster, measureOutages } from './peers/outages.ts';
import { publish } from './peers/publish.ts';
import {
  CALLERS,
  formatCallers,
  type Medians,
  type Outages,
  type Plan,
  RATES,
  type Results,
  type Spread,
  type SystemId,
  type SystemResults,
} from './peers/results.ts';
import { type System, VALUE_BYTES, withSystems } from './peers/systems.ts';
import { formatTables } from './peers/tables.ts';
import { type Figures, formatFigures } from './support/figures.ts';
import { type Load, WARM_SECONDS } from './support/load.ts';
import { median } from './support/percentile.ts';
import { beginStep } from './support/progress.ts';
import { THIS_BUILD } from './support/project.ts';
import { describeRun } from './support/run-description.ts';
import { inScratchDirectory } from './support/scratch-directory.ts';
import { watchStealTime } from './support/steal-time.ts';
import { row } from './support/table.ts';

export interface PeersFlags {
  /** Runs each measurement once and briefly, to check that it works. */
  readonly short?: boolean | undefined;
  /** Rewrites the tables and the chart in the documentation. */
  readonly publish?: boolean | undefined;
  /** A file of saved results to use instead of measuring. */
  readonly from?: string | undefined;
}

const FULL: Plan = { rounds: 3, warmSeconds: WARM_SECONDS, closedSeconds: 1, openSeconds: 1.25, kills: 3 };
const SHORT: Plan = { rounds: 1, warmSeconds: 0, closedSeconds: 0.2, openSeconds: 0.2, kills: 2 };
/**
 * A system is offered at most this share of its highest throughput. Near that throughput its queue grows without
 * limit, and the latency would only reflect the length of the run.
 */
const OFFERED_SHARE_MAX = 0.8;

/** Runs the `peers` benchmark, prints its tables and saves its results in `scratch`. */
export async function benchPeers(
  scratch: string,
  rounds: number | undefined,
  flags: PeersFlags,
): Promise<void> {
  let results: Results;
  if (flags.from === undefined) {
    const plan = flags.short ? SHORT : FULL;
    results = await measure(scratch, { ...plan, rounds: rounds ?? plan.rounds });
    const file = join(scratch, 'peers.json');
    await writeFile(file, `${JSON.stringify(results, null, 2)}\n`);
    console.log(`  Saved the results in ${file}`);
  } else {
    results = JSON.parse(await readFile(flags.from, 'utf8'));
  }
  console.log(`\n${formatTables(results)}\n`);
  if (flags.publish) console.log(`  Updated ${(await publish(results, THIS_BUILD)).join(', ')}`);
}

async function measure(scratch: string, plan: Plan): Promise<Results> {
  console.log(`\nKontiki beside other systems: durable writes of ${VALUE_BYTES} bytes, three processes each`);
  const stealPercent = watchStealTime();
  const origin = await describeRun();
  const bytesFree = (2 + plan.rounds) * 1e9;
  const systems = await inScratchDirectory({ scratch, name: 'peers', bytesFree }, async (directory) => {
    beginStep('Building, starting and warming up');
    const loaded = await withSystems(directory, plan, (started) => measureLoads(started, plan));
    const outages = await measureAllOutages(directory, loaded, plan);
    return loaded.map((system) => ({ ...system, outages: outages.get(system.id) }));
  });
  return { ...origin, stealPercent: stealPercent(), plan, systems };
}

async function measureLoads(systems: readonly System[], plan: Plan): Promise<SystemResults[]> {
  const all = systems.map((system) => ({
    system,
    closed: {} as Record<number, Medians>,
    open: {} as Record<number, Medians>,
  }));
  const inTurn = async (entrants: typeof all, load: Load): Promise<[(typeof all)[number], Medians][]> => {
    const measured = entrants.map((entrant) => ({ entrant, rounds: [] as Figures[] }));
    for (let round = 0; round < plan.rounds; round += 1) {
      for (const { entrant, rounds } of measured) rounds.push(await entrant.system.measure(load));
    }
    return measured.map(({ entrant, rounds }) => [entrant, mediansOf(rounds)]);
  };
  for (const callers of CALLERS) {
    beginStep(`Closed loop with ${formatCallers(callers)}`);
    const load = {
      operation: 'propose',
      callers,
      valueBytes: VALUE_BYTES,
      seconds: plan.closedSeconds,
    } as const;
    for (const [{ system, closed }, medians] of await inTurn(all, load)) {
      closed[callers] = medians;
      row(system.name, formatCallers(callers), ...formatFigures(medians));
    }
  }
  for (const perSecond of RATES) {
    beginStep(`Open loop at ${perSecond} writes/s`);
    const load = {
      operation: 'offer',
      perSecond,
      valueBytes: VALUE_BYTES,
      seconds: plan.openSeconds,
    } as const;
    const able = all.filter(({ closed }) =>
      Object.values(closed).some((medians) => perSecond <= OFFERED_SHARE_MAX * medians.perSecond),
    );
    for (const [{ system, open }, medians] of await inTurn(able, load)) {
      open[perSecond] = medians;
      row(system.name, 'open loop', ...formatFigures(medians));
    }
  }
  return all.map(({ system: { id, name }, closed, open }) => ({ id, name, closed, open }));
}

/** Measures the outages of the systems that have a client. No other cluster runs meanwhile. */
async function measureAllOutages(
  directory: string,
  systems: readonly SystemResults[],
  plan: Plan,
): Promise<Map<SystemId, Outages>> {
  const outages = new Map<SystemId, Outages>();
  for (const { id, name } of systems) {
    const create = id === 'kontiki-client' ? kontikiCluster : id === 'etcd' ? etcdCluster : null;
    if (create === null) continue;
    beginStep(`New clusters and failover: ${name}`);
    const rounds = [];
    for (let round = 0; round < plan.rounds; round += 1)
      rounds.push(await measureOutages(await create(join(directory, `${id}-${round}`)), plan.kills));
    const failoverMs = spreadOf(rounds.flatMap(({ failoversMs }) => failoversMs));
    outages.set(id, { failoverMs, firstWriteMs: spreadOf(rounds.map(({ firstWriteMs }) => firstWriteMs)) });
    row(name, 'failover', `${failoverMs.median} ms`);
  }
  return outages;
}

function mediansOf(rounds: readonly Figures[]): Medians {
  const of = (figure: keyof Figures): Spread => spreadOf(rounds.map((round) => round[figure]));
  const { median: perSecond, min: perSecondMin, max: perSecondMax } = of('perSecond');
  return { perSecond, perSecondMin, perSecondMax, p50Ms: of('p50Ms').median, p99Ms: of('p99Ms').median };
}

function spreadOf(values: readonly number[]): Spread {
  const rounded = values.map((value) => Number(value.toPrecision(4)));
  return { median: median(rounded), min: Math.min(...rounded), max: Math.max(...rounded) };
}
