import type { RunResult } from '../../worlds/world/results/run-result.ts';

/** Returns whether the user's state machine has failed before the scenario's cluster was started. */
export function failedWithoutCluster({ violation, events }: RunResult): boolean {
  return violation?.checker === 'state-machine' && events === 0;
}
