// Compares systems of three servers closely enough to show a difference of a few percent.
//
// Two clusters of one build differ for as long as they run, so no number of turns on one pair tells two builds apart. Each
// *trial* therefore starts a fresh cluster of every system, and a result is the median of the trials, with their range.
import { type ChildProcess, fork } from 'node:child_process';
import { join } from 'node:path';
import { freePorts } from '../../lab/world/processes/free-ports.ts';
import type { Link } from '../distance/workload.ts';
import { callChild, killChild } from '../support/ipc.ts';
import { inScratchDirectory } from '../support/scratch-directory.ts';
import type { System } from './systems.ts';
import { ask, type Cluster, type Figures, type Load, measureInTurns } from './turns.ts';

export interface Comparison {
  /** Each function makes a system that keeps its data in a directory. */
  readonly systems: Readonly<Record<string, (directory: string) => System>>;
  /** The loads run in this order, on the same clusters. */
  readonly loads: Readonly<Record<string, Load>>;
  readonly roundTripMs: number;
}

/** The figures of each system, by the name of the load. */
export type Trial = Record<string, readonly Figures[]>;

export async function runTrials(scratch: string, comparison: Comparison, count: number): Promise<Trial[]> {
  const trials: Trial[] = [];
  while (trials.length < count)
    await inScratchDirectory({ scratch, name: 'tables', bytesFree: 4e9 }, async (directory) => {
      trials.push(await runTrial(directory, comparison));
    });
  return trials;
}

async function runTrial(directory: string, { roundTripMs, loads, ...rest }: Comparison): Promise<Trial> {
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
    const trial: Trial = {};
    for (const [name, load] of Object.entries(loads)) trial[name] = await measureInTurns(clusters, load);
    return trial;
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
