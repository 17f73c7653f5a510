// Measures how much virtual time the simulator covers per CPU second, at 100 operations/s with every checker
// enabled.

import { readFile } from 'node:fs/promises';
import { fileURLToPath } from 'node:url';
import { parseScenario } from '../lab/parser/parse.ts';
import { runScenario } from '../lab/runner/run-scenario.ts';
import type { Scenario } from '../lab/scenario/scenario.ts';
import { median } from './support/percentile.ts';
import { row } from './support/table.ts';

const SEEDS = [1, 2, 3, 4, 5];

/** Runs the `simulator` benchmark and prints its results. */
export async function benchSimulator(): Promise<void> {
  console.log('\nThe simulator: 100 operations/s, every checker enabled');
  const file = fileURLToPath(new URL('../../scenarios/baseline.yaml', import.meta.url));
  const scenario = parseScenario({ text: await readFile(file, 'utf8'), file });
  // Warm up until V8 has optimized the code, as happens early in any fuzzing run.
  await measure(scenario);
  for (const replicas of [3, 5, 7, 9]) {
    const { speed, eventsPerSecond } = await measure({
      ...scenario,
      cluster: { ...scenario.cluster, replicas },
    });
    row(
      `${replicas} replicas`,
      `${Math.round(speed)} virtual s per CPU s`,
      `${Math.round(eventsPerSecond)} events per virtual s`,
    );
  }
}

/**
 * Runs the scenario once per seed and returns the median speed. The speed is based on CPU time, so that other
 * work on the machine affects it less.
 */
async function measure(scenario: Scenario): Promise<{ speed: number; eventsPerSecond: number }> {
  const speeds: number[] = [];
  let eventsPerSecond = 0;
  for (const seed of SEEDS) {
    const before = process.cpuUsage();
    const { virtualMs, events } = await runScenario(scenario, { seed });
    const { user, system } = process.cpuUsage(before);
    speeds.push((virtualMs * 1000) / (user + system));
    eventsPerSecond = events / (virtualMs / 1000);
  }
  return { speed: median(speeds), eventsPerSecond };
}
