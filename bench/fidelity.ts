// Measures the same scenarios in the simulator and on real processes, to show how far the simulator's figures can be trusted.

import { readFile } from 'node:fs/promises';
import { fileURLToPath } from 'node:url';
import type { Scenario } from '../lab/model/scenario/scenario.ts';
import { parseScenario } from '../lab/scenarios/parser/parse.ts';
import { runOnProcesses } from '../lab/scenarios/runner/run-on-processes.ts';
import { runScenario } from '../lab/scenarios/runner/run-scenario.ts';
import type { Operation } from '../lab/worlds/workload/history.ts';
import { median } from './support/percentile.ts';
import { beginStep } from './support/progress.ts';
import { row } from './support/table.ts';

const FAULTS = {
  kill: 'crash: leader',
  'power cut': 'crash: {on: leader, power: true}',
  pause: 'pause: leader',
  partition: 'partition: leader',
  'graceful stop': 'close: leader',
};

/** The samples of one world. */
interface Samples {
  stallsMs: number[];
  readonly writesMs: number[];
}

/** Runs the `fidelity` benchmark and prints its results. */
export async function benchFidelity(runs: number): Promise<void> {
  const file = fileURLToPath(new URL('../../scenarios/three-regions.yaml', import.meta.url));
  const { cluster, network } = parseScenario({ text: await readFile(file, 'utf8'), file });
  const networks = {
    'three replicas, 1 ms links': {},
    'five replicas in three regions': { cluster, network },
  };
  for (const [name, settings] of Object.entries(networks)) {
    console.log(`\nThe simulator beside real processes: ${name}, medians of ${runs} runs`);
    row('', 'simulated', 'processes');
    const simulated: Samples = { stallsMs: [], writesMs: [] };
    const real: Samples = { stallsMs: [], writesMs: [] };
    for (const [what, fault] of Object.entries(FAULTS)) {
      const scenario = { ...scenarioWith(fault), ...settings };
      [simulated.stallsMs, real.stallsMs] = [[], []];
      for (let seed = 1; seed <= runs; seed += 1) {
        await measure(runScenario, scenario, seed, simulated);
        await measure(runOnProcesses, scenario, seed, real);
      }
      row(`no commits after a ${what}`, formatMedian(simulated.stallsMs), formatMedian(real.stallsMs));
    }
    row("a plain client's write", formatMedian(simulated.writesMs), formatMedian(real.writesMs));
    const outside = { ...writesOf('clients: 2, operations-per-second: 10, outside: all'), ...settings };
    row("an outside client's write", ...(await measureWrites(outside, runs)).map(formatMedian));
  }
  await benchSlowDisks(runs);
}

/** At random intervals, the calls of simulated clients spread over two batches as real ones do, which shows the cause of the difference. */
async function benchSlowDisks(runs: number): Promise<void> {
  console.log(`\nThe simulator beside real processes: 20 clients on disks of 20 to 30 ms, ${runs} runs`);
  row('', 'simulated', 'processes');
  for (const [what, rate] of Object.entries({ 'at once': 100_000, 'every 20 ms': 1000 })) {
    const scenario = writesOf(`clients: 20, operations-per-second: ${rate}`, 'disk: {latency: 20ms..30ms}');
    const samples = await measureWrites(scenario, runs);
    const seconds = (runs * scenario.durationMs) / 1000;
    row(`writes/s, calling ${what}`, ...samples.map(({ length }) => (length / seconds).toFixed(0)));
    row(`a write, calling ${what}`, ...samples.map(formatMedian));
  }
}

function writesOf(workload: string, more = ''): Scenario {
  return parseScenario(
    `duration: 4s\nnetwork: {latency: 1ms}\nworkload: {${workload}, mix: {write: 1}}\n${more}`,
  );
}

/** Returns the latencies of the writes in the simulator, and those on processes. */
async function measureWrites(scenario: Scenario, runs: number): Promise<number[][]> {
  const simulated: Samples = { stallsMs: [], writesMs: [] };
  const real: Samples = { stallsMs: [], writesMs: [] };
  for (let seed = 1; seed <= runs; seed += 1) {
    await measure(runScenario, scenario, seed, simulated);
    await measure(runOnProcesses, scenario, seed, real);
  }
  return [simulated.writesMs, real.writesMs];
}

function scenarioWith(fault: string): Scenario {
  return parseScenario(`
duration: 5s
network: {latency: 1ms}
workload: {clients: 2, operations-per-second: 10, mix: {write: 1}}
timeline: [{at: 2s, ${fault}}]
`);
}

async function measure(
  run: typeof runScenario,
  scenario: Scenario,
  seed: number,
  samples: Samples,
): Promise<void> {
  beginStep(`run ${seed} of the next row`);
  let operations: readonly Operation[] = [];
  const onOperations = (live: readonly Operation[]): void => {
    operations = live;
  };
  const { violation, injections, longestCommitStallMs = 0 } = await run(scenario, { seed, onOperations });
  if (violation !== null) console.log(`seed ${seed}: ${violation.message}`);
  samples.stallsMs.push(longestCommitStallMs);
  const untilMs = injections[0]?.atMs ?? (operations[0]?.calledAtMs ?? 0) + scenario.durationMs;
  for (const { calledAtMs, outcome } of operations)
    if (outcome?.kind === 'ok' && outcome.atMs < untilMs) samples.writesMs.push(outcome.atMs - calledAtMs);
}

function formatMedian(samplesMs: readonly number[]): string {
  const ms = median(samplesMs);
  return `${ms.toFixed(ms < 100 ? 1 : 0)} ms`;
}
