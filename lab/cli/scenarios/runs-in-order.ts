import { formatCount, formatCounted, formatMoment } from '../../report/quantities.ts';
import type { RunResult } from '../../world/results/run-result.ts';
import type { CliEnvironment } from '../environment.ts';
import type { ProgressLine } from '../progress-line.ts';
import type { RunRequest } from './run-request.ts';
import type { ChosenWorld } from './world.ts';

/**
 * The number of runs started ahead for each job. The queued runs keep all threads busy while an earlier, long
 * run is still in progress.
 */
const RUNS_AHEAD_PER_JOB = 4;

export interface FinishedRun {
  readonly result: RunResult;
  /** The wall time at which the run ended. */
  readonly endedAtMs: number;
}

/**
 * Starts the requested runs, possibly in parallel, and returns their results in order: by scenario, then by
 * seed.
 */
export class RunsInOrder {
  readonly #request: RunRequest;
  readonly #world: ChosenWorld;
  readonly #progressLine: ProgressLine;
  readonly #env: CliEnvironment;
  readonly #signal: AbortSignal;
  readonly #aborted: Promise<null>;
  readonly #inProgress: Promise<FinishedRun>[] = [];
  #started = 0;

  constructor(
    request: RunRequest,
    world: ChosenWorld,
    progressLine: ProgressLine,
    env: CliEnvironment,
    signal: AbortSignal,
  ) {
    this.#request = request;
    this.#world = world;
    this.#progressLine = progressLine;
    this.#env = env;
    this.#signal = signal;
    this.#aborted = new Promise((resolve) => {
      signal.addEventListener('abort', () => resolve(null), { once: true });
    });
  }

  /** Returns the next result, or null after an interrupt. Rejects if the lab itself failed. */
  async next(): Promise<FinishedRun | null> {
    const { scenarios, seeds, jobs } = this.#request;
    const ahead = jobs === 1 ? 1 : jobs * RUNS_AHEAD_PER_JOB;
    while (this.#inProgress.length < ahead && this.#started < scenarios.length * seeds.length)
      this.#startNext();
    try {
      // A runner in the middle of a step does not notice the abort signal at once, and Ctrl-C should not wait
      // for it.
      const result = await Promise.race([this.#inProgress.shift() ?? null, this.#aborted]);
      return this.#signal.aborted ? null : result;
    } catch (error) {
      if (this.#signal.aborted) return null;
      throw error;
    }
  }

  #startNext(): void {
    const { scenarios, seeds } = this.#request;
    const position = this.#started % seeds.length;
    const scenario = scenarios[Math.floor(this.#started / seeds.length)];
    const seed = seeds[position];
    if (scenario === undefined || seed === undefined) return;
    this.#started += 1;
    const counter = seeds.length > 1 ? ` (${position + 1} of ${formatCount(seeds.length)})` : '';
    const running = this.#world.runner(scenario, {
      seed,
      signal: this.#signal,
      onProgress: ({ virtualMs, operations }) =>
        this.#progressLine.update(
          () =>
            `running ${scenario.name}, seed ${seed}${counter}: ${formatMoment(virtualMs)} of ${this.#world.time} time, ` +
            `${formatCounted(operations, 'operation')}`,
        ),
    });
    const run = running.then((result) => ({ result, endedAtMs: this.#env.now() }));
    // `next` reports a failure when it reaches this run. Until then, prevent an unhandled rejection.
    run.catch(() => {});
    this.#inProgress.push(run);
  }
}
