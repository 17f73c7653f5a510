import { once } from 'node:events';
import type { RunResult } from '../../../lab/world/results/run-result.ts';
import { formatCount, formatCounted, formatMoment } from '../../../src/tooling/quantities.ts';
import type { CliEnvironment } from '../../environment.ts';
import type { ProgressLine } from '../../progress-line.ts';
import type { RunRequest } from './run-request.ts';
import type { ChosenWorld } from './world.ts';

/**
 * The number of scenario runs queued per worker thread. Results are consumed in a fixed order, so without
 * queued work the other threads would sit idle while the next result waits for one long run.
 */
const RUNS_AHEAD_PER_JOB = 4;

export interface FinishedRun {
  readonly result: RunResult;
  /** The wall time at which the run ended. */
  readonly endedAtMs: number;
}

/**
 * Returns a function whose successive calls give the results of the requested runs in order: by scenario,
 * then by seed. That function starts runs as needed, possibly in parallel. It returns null after Ctrl-C, and
 * rejects if the test harness itself failed.
 */
export function runsInOrder(
  { scenarios, seeds, jobs }: RunRequest,
  world: ChosenWorld,
  progressLine: ProgressLine,
  env: CliEnvironment,
  signal: AbortSignal,
): () => Promise<FinishedRun | null> {
  // Scenarios differ greatly in length, so a long one must not hold back the others.
  const ahead = jobs === 1 ? 1 : Math.max(jobs * RUNS_AHEAD_PER_JOB, scenarios.length);
  const aborted = once(signal, 'abort').then(() => null);
  const inProgress: Promise<FinishedRun>[] = [];
  // In a log, the lines of short scenarios show the progress by themselves.
  const isQuiet =
    env.terminalColumns === null && scenarios.length > 1 && seeds.length === 1 && world.time === 'virtual';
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
      onProgress: isQuiet
        ? undefined
        : ({ virtualMs, operations }) =>
            progressLine.update(
              () =>
                `running ${scenario.name}, seed ${seed}${counter}: ${formatMoment(virtualMs)} of ${world.time} time, ` +
                `${formatCounted(operations, 'operation')}`,
            ),
    });
    const run = running.then((result) => ({ result, endedAtMs: env.now() }));
    // If this run rejects, the error is reported later, when its result is awaited. Until then, prevent an
    // unhandled rejection.
    run.catch(() => {});
    inProgress.push(run);
  };
  return async () => {
    while (inProgress.length < ahead && started < scenarios.length * seeds.length) startNext();
    try {
      // Race the run against the abort signal: a run in progress may not notice the signal at once, and
      // Ctrl-C should not wait for it.
      const result = await Promise.race([inProgress.shift() ?? null, aborted]);
      return signal.aborted ? null : result;
    } catch (error) {
      if (signal.aborted) return null;
      throw error;
    }
  };
}
