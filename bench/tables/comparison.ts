// Compares systems of three servers closely enough to show a difference of a few percent.
//
// Two clusters of one build differ for as long as they run, so no number of turns on one pair tells two builds apart. Each
// *trial* therefore starts a fresh cluster of every system, and a result is the median of the trials, with their range.
import { type ChildProcess, fork } from 'node:child_process';
import { join } from 'node:path';
import { freePorts } from '../../lab/worlds/world/processes/free-ports.ts';
import type { Link } from '../distance/workload.ts';
import { callChild, killChild } from '../support/ipc.ts';
import { beginStep } from '../support/progress.ts';
import { inScratchDirectory } from '../support/scratch-directory.ts';
import { printCells, type Trial } from './report.ts';
import type { System } from './systems.ts';
import { ask, type Cluster, type Load, measureInTurns } from './turns.ts';

export interface Comparison {
  /** Each function makes a system that keeps its data in a directory. */
  readonly systems: Readonly<Record<string, (directory: string) => System>>;
  /** The loads run in this order, on the same clusters. */
  readonly loads: Readonly<Record<string, Load>>;
  readonly roundTripMs: number;
  /** The heads of the printed columns. Default: the names of the systems. */
  readonly heads?: readonly string[];
}

/** @param print - Prints the rows of a load as soon as it is measured, from all trials so far. */
export async function runTrials(
  scratch: string,
  comparison: Comparison,
  count: number,
  print: (trials: readonly Trial[], load: string) => void,
): Promise<void> {
  const trials: Trial[] = [];
  while (trials.length < count) {
    const trial: Trial = {};
    const step = `trial ${trials.push(trial)} of ${count}`;
    printCells(`${trials.length} of ${count} trials`, comparison.heads ?? Object.keys(comparison.systems));
    beginStep(`${step}: starting and filling the clusters`);
    await inScratchDirectory({ scratch, name: 'tables', bytesFree: 4e9 }, (directory) =>
      withClusters(directory, comparison, async (clusters) => {
        for (const [name, load] of Object.entries(comparison.loads)) {
          beginStep(`${step}: ${name}`);
          trial[name] = await measureInTurns(clusters, load);
          print(trials, name);
        }
      }),
    );
  }
}

async function withClusters(
  directory: string,
  { roundTripMs, ...rest }: Comparison,
  body: (clusters: readonly Cluster[]) => Promise<void>,
): Promise<void> {
  const systems = Object.values(rest.systems).map((make, at) => make(join(directory, String(at))));
  const proxy = fork(new URL('../distance/links-process.js', import.meta.url));
  const children = [proxy];
  try {
    const ports = await freePorts(6 * systems.length);
    const links = ports
      .splice(3 * systems.length)
      .map((near, at) => ({ near, far: roundTripMs === 0 ? near : (ports[at] as number) }));
    if (roundTripMs > 0) await callChild(proxy, { kind: 'open', links, roundTripMs });
    const clusters = await Promise.all(
      systems.map((system, at) => open(system, links.slice(3 * at, 3 * at + 3), children)),
    );
    for (const { servers } of clusters) await ask(servers[0]?.child as ChildProcess, { kind: 'fill' });
    await body(clusters);
  } finally {
    await Promise.all(children.map(killChild));
    await Promise.all(systems.map((system) => system.close()));
  }
}

/** @param children - Gets each process as soon as it runs, so that the caller can end it after a failure. */
async function open(system: System, links: readonly Link[], children: ChildProcess[]): Promise<Cluster> {
  const opening = (await system.start(links)).map(async (access) => {
    const env = { ...process.env, KONTIKI_LOG_LEVEL: 'error' };
    const child = fork(new URL('server-process.js', import.meta.url), { env });
    children.push(child);
    return { child, httpPort: (await ask(child, { kind: 'open', ...access })).httpPort };
  });
  return { isPeer: system.isPeer, hasKeys: system.hasKeys === true, servers: await Promise.all(opening) };
}
