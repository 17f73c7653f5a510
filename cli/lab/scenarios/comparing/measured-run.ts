import {
  histogramOf,
  type LatencyHistogram,
} from '../../../../lab/reports/report/comparison/latency-histogram.ts';
import type { Operation } from '../../../../lab/worlds/workload/history.ts';
import type { RunResult } from '../../../../lab/worlds/world/results/run-result.ts';
import type { Runner } from '../world.ts';

/** The latencies are not part of the result, which is kept until the command ends. They are pooled at once. */
export interface MeasuredRun {
  readonly result: RunResult;
  readonly latencies: LatencyHistogram;
}

export type MeasuringRunner = (...args: Parameters<Runner>) => Promise<MeasuredRun>;

export function measuring(runner: Runner): MeasuringRunner {
  return async (scenario, options) => {
    let operations: readonly Operation[] = [];
    const onOperations = (live: readonly Operation[]): void => {
      operations = live;
    };
    const result = await runner(scenario, { ...options, onOperations });
    const latencies = histogramOf(operations);
    // An application's result keeps its options, and through them this array.
    operations = [];
    return { result, latencies };
  };
}
