import type { Scenario } from '../../../lab/model/scenario/scenario.ts';
import type { RecordedRun } from '../../../lab/reports/report/page/page.ts';
import { RunRecording } from '../../../lab/reports/report/page/run-recording.ts';
import { type RunResult, variantKey, verdicts } from '../../../lab/worlds/world/results/run-result.ts';
import type { ReportMode } from './run-request.ts';
import type { ChosenWorld, Runner } from './world.ts';

/**
 * Selects the runs that get an HTML report: in mode `one` the run with the worst result, and otherwise the
 * first run that failed each checker.
 */
export function runsToReport(results: readonly RunResult[], mode: ReportMode): readonly RunResult[] {
  const [first] = results;
  if (first === undefined) return [];
  if (mode === 'one') return [results.reduce((worst, one) => (isWorse(one, worst) ? one : worst), first)];
  const kinds = new Map<string, RunResult>();
  for (const result of results) {
    const { violation } = result;
    if (violation === null || violation.undecided || kinds.has(violation.checker)) continue;
    kinds.set(violation.checker, result);
  }
  return [...kinds.values()];
}

/** Records the detailed events that an HTML report needs, for only those few runs that get a report. */
export class RunRecorder {
  readonly #world: ChosenWorld;
  readonly #mode: ReportMode;
  readonly #results: RunResult[] = [];
  readonly #recordings = new Map<RunResult, RunRecording>();

  constructor(world: ChosenWorld, mode: ReportMode) {
    this.#world = world;
    this.#mode = mode;
  }

  /**
   * Runs a scenario. A simulated run can be repeated later to record it, but a run on real processes cannot.
   * Every such run is therefore recorded as it happens, and its recording is discarded unless the run is
   * among those that currently qualify for an HTML report.
   */
  readonly runner: Runner = async (scenario, options) => {
    if (this.#world.time === 'virtual') return this.#world.runner(scenario, options);
    const { result, recording } = await this.#record(scenario, options);
    this.#results.push(result);
    this.#recordings.set(result, recording);
    const chosen = runsToReport(this.#results, this.#mode);
    for (const one of this.#recordings.keys()) if (!chosen.includes(one)) this.#recordings.delete(one);
    return result;
  };

  /**
   * Returns the recorded events of a run, for its HTML report. A simulated run is recorded by running it
   * again with the same seed; returns null if `signal` aborts that.
   */
  async recordingOf(
    result: RunResult,
    scenarios: readonly Scenario[],
    signal: AbortSignal,
  ): Promise<RecordedRun | null> {
    const existing = this.#recordings.get(result);
    if (existing !== undefined) return { result, recording: existing };
    if (this.#world.show !== undefined)
      return { result, recording: (await this.#world.show(result)).recording };
    const scenario = scenarios.find((one) => variantKey(one) === variantKey(result));
    if (scenario === undefined || this.#world.time === 'real') return null;
    try {
      const { recording } = await this.#record(scenario, { seed: result.seed, signal, tellsSteps: false });
      return { result, recording };
    } catch (error) {
      if (signal.aborted) return null;
      throw error;
    }
  }

  async #record(scenario: Scenario, options: Parameters<Runner>[1]): Promise<RecordedRun> {
    const recording = new RunRecording({ hasFullState: this.#world.time === 'virtual' });
    const result = await this.#world.runner(scenario, {
      ...options,
      observe: (observation) => recording.observe(observation),
      onCalls: (calls) => recording.showCalls(calls),
      onOperations: (operations) => {
        recording.operations = operations;
        options.onOperations?.(operations);
      },
    });
    return { result, recording };
  }
}

function isWorse(one: RunResult, other: RunResult): boolean {
  if (one.verdict !== other.verdict) return verdicts.indexOf(one.verdict) < verdicts.indexOf(other.verdict);
  return one.verdict !== 'violated' && one.longestUnavailableMs > other.longestUnavailableMs;
}
