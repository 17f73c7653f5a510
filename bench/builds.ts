// Compares this build with another one: processor time per command, throughput, resident memory and the speed
// of the simulator. The builds take turns, so that a change in the machine's load affects both.
import { type ChildProcess, fork } from 'node:child_process';
import { existsSync } from 'node:fs';
import { readdir } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { freePorts } from '../lab/world/processes/free-ports.ts';
import { nodeClock } from '../src/platform/system/node-clock.ts';
import type { BuildRequest, CountedLoad, Usage } from './processes/build-process.ts';
import { callChild } from './support/ipc.ts';
import { median } from './support/percentile.ts';
import { inScratchDirectory } from './support/scratch-directory.ts';
import { row } from './support/table.ts';

/** The load of one round. Each takes about a second. */
const LOADS: readonly CountedLoad[] = [
  { callers: 1, commands: 1500, valueBytes: 256 },
  { callers: 16, commands: 15_000, valueBytes: 256 },
  { callers: 64, commands: 40_000, valueBytes: 256 },
  { callers: 256, commands: 60_000, valueBytes: 256 },
  { callers: 8, commands: 200, valueBytes: 256 * 1024 },
];
/** These rounds are not counted, because V8 is still compiling the hot code. */
const WARM_ROUNDS = 5;
const thisBuild = fileURLToPath(new URL('../..', import.meta.url));
const clock = nodeClock();

/**
 * Runs the `builds` benchmark.
 *
 * @param other - A checkout of another version, in which `npm ci` has run.
 */
export async function benchBuilds(scratch: string, other: string | undefined, rounds: number): Promise<void> {
  if (other === undefined || !existsSync(join(other, 'dist'))) {
    console.log('\nSkipped the comparison of builds: pass --other with the directory of a built checkout');
    return;
  }
  const builds = [resolve(other), thisBuild];
  console.log(`\nThis build and ${other} in turn: medians of ${rounds} rounds`);
  row('', 'other', 'this', 'this/other');
  for (const load of LOADS) {
    // Six replicas keep their whole logs.
    const bytesFree = 7 * (WARM_ROUNDS + rounds) * load.commands * load.valueBytes;
    await inScratchDirectory({ scratch, name: 'builds', bytesFree }, (directory) =>
      compareClusters(builds, directory, load, rounds),
    );
  }
  await compareSimulators(builds, join(other, 'scenarios'));
}

/** Starts a cluster of three processes for each build, and applies `load` to them in turn. */
export async function compareClusters(
  builds: readonly string[],
  directory: string,
  load: CountedLoad,
  rounds: number,
): Promise<void> {
  const clusters = builds.map((build) => [start(build), start(build), start(build)]);
  try {
    await Promise.all(clusters.map((cluster, at) => open(cluster, join(directory, String(at)))));
    const results = clusters.map((): Round[] => []);
    for (let round = -WARM_ROUNDS; round < rounds; round += 1) {
      for (const [at, cluster] of clusters.entries()) {
        const result = await measureRound(cluster, load);
        if (round >= 0) results[at]?.push(result);
      }
    }
    const medians = (name: keyof Round): number[] =>
      results.map((all) => median(all.map((one) => one[name])));
    console.log(
      `  ${load.callers} caller${load.callers === 1 ? '' : 's'}, commands of ${load.valueBytes} bytes`,
    );
    compare('  µs per command, cluster', medians('cpuMicroseconds'), 1);
    compare('  writes/s', medians('perSecond'), 0);
    compare(
      '  peak MiB, mean process',
      results.map((all) => (all.at(-1)?.peakResidentBytes ?? 0) / 2 ** 20),
      0,
    );
    await Promise.all(clusters.map((cluster) => callAll(cluster, { kind: 'close' })));
  } finally {
    for (const child of clusters.flat()) child.kill('SIGKILL');
  }
}

interface Round {
  readonly cpuMicroseconds: number;
  readonly perSecond: number;
  readonly peakResidentBytes: number;
}

async function measureRound(cluster: readonly ChildProcess[], load: CountedLoad): Promise<Round> {
  const before = await callAll(cluster, { kind: 'usage' });
  const leader = cluster.filter((_, at) => before[at]?.isLeader);
  if (leader.length !== 1) throw new Error(`expected one leader, found ${leader.length}`);
  const startedAt = clock.now();
  await callAll(leader, { kind: 'propose', ...load });
  const seconds = (clock.now() - startedAt) / 1000;
  const after = await callAll(cluster, { kind: 'usage' });
  return {
    cpuMicroseconds: (sum(after, 'cpuMicroseconds') - sum(before, 'cpuMicroseconds')) / load.commands,
    perSecond: load.commands / seconds,
    peakResidentBytes: sum(after, 'peakResidentBytes') / cluster.length,
  };
}

/** Runs each scenario in `directory` once with each build, in one process per build. */
export async function compareSimulators(builds: readonly string[], directory: string): Promise<void> {
  const names = (await readdir(directory)).filter((name) => name.endsWith('.yaml')).sort();
  const children = builds.map(start);
  try {
    for (const name of names) {
      for (const child of children) await callAll([child], { kind: 'simulate', file: join(directory, name) });
    }
    const usages = await callAll(children, { kind: 'usage' });
    console.log(`  The simulator, ${names.length} scenarios of the other build`);
    compare(
      '  processor seconds',
      usages.map(({ cpuMicroseconds }) => cpuMicroseconds / 1e6),
      1,
    );
  } finally {
    for (const child of children) child.kill('SIGKILL');
  }
}

function start(build: string): ChildProcess {
  return fork(fileURLToPath(new URL('./processes/build-process.js', import.meta.url)), [build]);
}

async function open(cluster: readonly ChildProcess[], directory: string): Promise<void> {
  const members = (await freePorts(cluster.length)).map((port, at) => ({
    id: `n${at + 1}`,
    address: `127.0.0.1:${port}`,
  }));
  await Promise.all(
    cluster.map((child, at) =>
      callAll([child], { kind: 'open', id: `n${at + 1}`, members, directory: join(directory, `n${at + 1}`) }),
    ),
  );
}

function callAll(children: readonly ChildProcess[], request: BuildRequest): Promise<Usage[]> {
  return Promise.all(children.map((child) => callChild<BuildRequest, Usage>(child, request)));
}

function sum(usages: readonly Usage[], name: Exclude<keyof Usage, 'isLeader'>): number {
  return usages.reduce((total, usage) => total + usage[name], 0);
}

/** Prints one figure of each build, and the ratio of the last to the first. */
function compare(name: string, figures: readonly number[], digits: number): void {
  const ratio = (figures.at(-1) ?? 0) / (figures[0] ?? 0);
  row(name, ...figures.map((figure) => figure.toFixed(digits)), ratio.toFixed(2));
}
