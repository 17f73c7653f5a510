import type { DrawnRun } from '../report/page.ts';
import { RunPicture } from '../report/picture.ts';
import type { RunResult } from '../report/run-result.ts';
import { verdicts } from '../report/verdict.ts';
import type { Scenario } from '../scenario/scenario.ts';
import type { ChosenWorld, Runner } from './runner.ts';

/**
 * Which runs get an HTML report: `one` selects the worst run, and `violations` the first violation found by
 * each checker.
 */
export type Drawn = 'one' | 'violations';

/** Selects the runs that get an HTML report. */
export function chosenOf(results: readonly RunResult[], drawn: Drawn): readonly RunResult[] {
  const [first] = results;
  if (first === undefined) return [];
  if (drawn === 'one') return [results.reduce((most, one) => (tellsMore(one, most) ? one : most), first)];
  const kinds = new Map<string, RunResult>();
  for (const result of results) {
    const { violation } = result;
    if (violation === null || violation.undecided || kinds.has(violation.checker)) continue;
    kinds.set(violation.checker, result);
  }
  return [...kinds.values()];
}

/** Records the few runs, out of many, that get an HTML report. */
export class RunDrawing {
  readonly #world: ChosenWorld;
  readonly #drawn: Drawn;
  readonly #results: RunResult[] = [];
  readonly #watched = new Map<RunResult, RunPicture>();

  constructor(world: ChosenWorld, drawn: Drawn) {
    this.#world = world;
    this.#drawn = drawn;
  }

  /**
   * Runs a scenario. A run on real processes cannot be repeated, so each is recorded as it happens, and its
   * recording is kept only while the run is selected for a report.
   */
  readonly runner: Runner = async (scenario, options) => {
    if (this.#world.time === 'virtual') return this.#world.runner(scenario, options);
    const { result, picture } = await this.#watch(scenario, options);
    this.#results.push(result);
    this.#watched.set(result, picture);
    const chosen = chosenOf(this.#results, this.#drawn);
    for (const one of this.#watched.keys()) if (!chosen.includes(one)) this.#watched.delete(one);
    return result;
  };

  /**
   * Returns the recording of a run. A simulated run is repeated to record it. Returns null if that is
   * aborted.
   */
  async of(result: RunResult, scenarios: readonly Scenario[], signal: AbortSignal): Promise<DrawnRun | null> {
    const watched = this.#watched.get(result);
    if (watched !== undefined) return { result, picture: watched };
    const scenario = scenarios.find(({ file }) => file === result.file);
    if (scenario === undefined || this.#world.time === 'real') return null;
    try {
      const { picture } = await this.#watch(scenario, { seed: result.seed, signal, tellsSteps: false });
      return { result, picture };
    } catch (error) {
      if (signal.aborted) return null;
      throw error;
    }
  }

  async #watch(scenario: Scenario, options: Parameters<Runner>[1]): Promise<DrawnRun> {
    const picture = new RunPicture({ seesAll: this.#world.time === 'virtual' });
    const result = await this.#world.runner(scenario, {
      ...options,
      observe: (observation) => picture.observe(observation),
      onOperations: (operations) => {
        picture.operations = operations;
      },
    });
    return { result, picture };
  }
}

function tellsMore(one: RunResult, other: RunResult): boolean {
  if (one.verdict !== other.verdict) return verdicts.indexOf(one.verdict) < verdicts.indexOf(other.verdict);
  return one.verdict === 'passed' && one.longestUnavailableMs > other.longestUnavailableMs;
}
