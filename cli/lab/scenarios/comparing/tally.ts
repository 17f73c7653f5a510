import type { Scenario } from '../../../../lab/model/scenario/scenario.ts';
import { type ComparedRuns, measuredRuns } from '../../../../lab/reports/report/comparison/figures.ts';
import { addTo, type LatencyHistogram } from '../../../../lab/reports/report/comparison/latency-histogram.ts';
import type { RunResult } from '../../../../lab/worlds/world/results/run-result.ts';
import type { FinishedRun } from '../runs-in-order.ts';

export interface TalliedRuns extends ComparedRuns {
  /** The wall time from the earliest start to the latest end of these runs. Runs of other scenarios may overlap it. */
  readonly elapsedMs: number;
}

interface Row extends ComparedRuns {
  readonly results: RunResult[];
  readonly latencies: LatencyHistogram;
  fromMs: number;
  toMs: number;
}

/** Collects the finished runs of each scenario or variant. */
export class Tally {
  /** All results, in the order of their runs. On real processes, that order decides which recordings are kept. */
  readonly inRunOrder: RunResult[] = [];
  readonly #rows: ReadonlyMap<Scenario, Row>;

  constructor(scenarios: readonly Scenario[], runsUserCode: boolean) {
    const empty = (scenario: Scenario): Row => ({
      scenario,
      runsUserCode,
      results: [],
      latencies: new Map(),
      fromMs: Number.POSITIVE_INFINITY,
      toMs: Number.NEGATIVE_INFINITY,
    });
    this.#rows = new Map(scenarios.map((scenario) => [scenario, empty(scenario)]));
  }

  add(scenario: Scenario, { result, latencies, endedAtMs }: FinishedRun): void {
    const row = this.#rows.get(scenario) as Row;
    this.inRunOrder.push(result);
    row.results.push(result);
    if (measuredRuns([result]).length > 0) addTo(row.latencies, latencies);
    row.fromMs = Math.min(row.fromMs, endedAtMs - result.wallMs);
    row.toMs = Math.max(row.toMs, endedAtMs);
  }

  of(scenario: Scenario): TalliedRuns {
    const { results, latencies, fromMs, toMs } = this.#rows.get(scenario) as Row;
    return { results, latencies, elapsedMs: toMs - fromMs };
  }

  /** The scenarios that have a result, in the order in which they were given. */
  get rows(): ComparedRuns[] {
    return [...this.#rows.values()].filter(({ results }) => results.length > 0);
  }

  /** All results, by scenario and then by seed. */
  get results(): RunResult[] {
    return this.rows.flatMap(({ results }) => results);
  }
}
