// Measures the same scenarios in the simulator and on real processes, to show how far the simulator's figures can be trusted.

import { readFile } from 'node:fs/promises';
import { fileURLToPath } from 'node:url';
import { parseScenario } from '../lab/parser/parse.ts';
import { runOnProcesses } from '../lab/runner/run-on-processes.ts';
import { runScenario } from '../lab/runner/run-scenario.ts';
import type { Scenario } from '../lab/scenario/scenario.ts';
import type { Operation } from '../lab/workload/history.ts';
import { median } from './support/percentile.ts';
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
  }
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
  let operations: readonly Operation[] = [];
  const onOperations = (live: readonly Operation[]): void => {
    operations = live;
  };
  const { violation, injections, longestCommitStallMs = 0 } = await run(scenario, { seed, onOperations });
  if (violation !== null) console.log(`seed ${seed}: ${violation.message}`);
  samples.stallsMs.push(longestCommitStallMs);
  for (const { calledAtMs, outcome } of operations)
    if (outcome?.kind === 'ok' && outcome.atMs < (injections[0]?.atMs ?? 0))
      samples.writesMs.push(outcome.atMs - calledAtMs);
}

function formatMedian(samplesMs: readonly number[]): string {
  const ms = median(samplesMs);
  return `${ms.toFixed(ms < 100 ? 1 : 0)} ms`;
}
