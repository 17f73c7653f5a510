import { once } from 'node:events';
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
 * Returns a function that yields the result of each requested run in order: by scenario, then by seed. It
 * starts runs as needed, possibly in parallel, returns null after an interrupt, and rejects if the lab itself
 * failed.
 */
export function runsInOrder(
  { scenarios, seeds, jobs }: RunRequest,
  world: ChosenWorld,
  progressLine: ProgressLine,
  env: CliEnvironment,
  signal: AbortSignal,
): () => Promise<FinishedRun | null> {
  const ahead = jobs === 1 ? 1 : jobs * RUNS_AHEAD_PER_JOB;
  const aborted = once(signal, 'abort').then(() => null);
  const inProgress: Promise<FinishedRun>[] = [];
  let started = 0;
  const startNext = (): void => {
    const position = started % seeds.length;
    const scenario = scenarios[Math.floor(started / seeds.length)];
    const seed = seeds[position];
    if (scenario === undefined || seed === undefined) return;
    started += 1;
    const counter = seeds.length > 1 ? ` (${position + 1} of ${formatCount(seeds.length)})` : '';
    const running = world.runner(scenario, {
      seed,
      signal,
      onProgress: ({ virtualMs, operations }) =>
        progressLine.update(
          () =>
            `running ${scenario.name}, seed ${seed}${counter}: ${formatMoment(virtualMs)} of ${world.time} time, ` +
            `${formatCounted(operations, 'operation')}`,
        ),
    });
    const run = running.then((result) => ({ result, endedAtMs: env.now() }));
    // A failure is reported when this run's result is requested. Until then, prevent an unhandled rejection.
    run.catch(() => {});
    inProgress.push(run);
  };
  return async () => {
    while (inProgress.length < ahead && started < scenarios.length * seeds.length) startNext();
    try {
      // A runner in the middle of a step does not notice the abort signal at once, and Ctrl-C should not wait
      // for it.
      const result = await Promise.race([inProgress.shift() ?? null, aborted]);
      return signal.aborted ? null : result;
    } catch (error) {
      if (signal.aborted) return null;
      throw error;
    }
  };
}
