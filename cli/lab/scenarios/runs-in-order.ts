import type { Scenario } from '../../../lab/model/scenario/scenario.ts';
import { formatCount, formatCounted, formatMoment } from '../../../src/tooling/quantities.ts';
import type { CliEnvironment } from '../../environment.ts';
import type { ProgressLine } from '../../progress-line.ts';
import type { MeasuredRun, MeasuringRunner } from './comparing/measured-run.ts';
import type { RunRequest } from './run-request.ts';
import type { ChosenWorld } from './world.ts';

/**
 * The number of scenario runs queued per worker thread. Results are consumed in a fixed order, so without
 * queued work the other threads would sit idle while the next result waits for one long run.
 */
const RUNS_AHEAD_PER_JOB = 4;

export interface FinishedRun extends MeasuredRun {
  /** The wall time at which the run ended. */
  readonly endedAtMs: number;
}

/**
 * Returns the scenario and the seed of a run, by its position. Scenarios run one after another. Variants take turns at each
 * seed, so that an interrupted comparison has all its rows, and a machine that slows down affects them equally.
 */
export function plannedRun(
  { scenarios, seeds, hasVariants }: RunRequest,
  position: number,
): { scenario: Scenario; seed: number } {
  const [scenario, seed] = hasVariants
    ? [position % scenarios.length, Math.floor(position / scenarios.length)]
    : [Math.floor(position / seeds.length), position % seeds.length];
  return { scenario: scenarios[scenario] as Scenario, seed: seeds[seed] as number };
}

/**
 * Returns a function whose successive calls give the results of the requested runs, in the order of `plannedRun`. That
 * function starts runs as needed, possibly in parallel. It returns null after Ctrl-C, and rejects if the test harness itself
 * failed.
 */
export function runsInOrder(
  request: RunRequest,
  world: Pick<ChosenWorld, 'time'> & { readonly runner: MeasuringRunner },
  progressLine: ProgressLine,
  env: CliEnvironment,
  signal: AbortSignal,
): () => Promise<FinishedRun | null> {
  const { scenarios, seeds, jobs, hasVariants } = request;
  const count = scenarios.length * seeds.length;
  // Scenarios differ greatly in length, so a long one must not hold back the others.
  const ahead = jobs === 1 ? 1 : Math.max(jobs * RUNS_AHEAD_PER_JOB, scenarios.length);
  const inProgress: Promise<FinishedRun>[] = [];
  // In a log, the lines of short scenarios show the progress by themselves.
  const isQuiet =
    env.terminalColumns === null &&
    scenarios.length > 1 &&
    seeds.length === 1 &&
    !hasVariants &&
    world.time === 'virtual';
  const beganAtMs = env.now();
  let started = 0;
  let ended = 0;
  let endsAtMs: number | null = null;
  const timeLeft = (): string =>
    endsAtMs === null ? '' : `, about ${formatTimeLeft(endsAtMs - env.now())} left`;
  const startNext = (): void => {
    const { scenario, seed } = plannedRun(request, started);
    started += 1;
    const [position, total] = hasVariants ? [started, count] : [seed - (seeds[0] ?? 0) + 1, seeds.length];
    const counter = (): string =>
      total > 1 ? ` (${formatCount(position)} of ${formatCount(total)}${timeLeft()})` : '';
    const running = world.runner(scenario, {
      seed,
      signal,
      onProgress: isQuiet
        ? undefined
        : ({ virtualMs, operations }) =>
            progressLine.update(
              () =>
                `running ${scenario.name}, seed ${seed}${counter()}: ${formatMoment(virtualMs)} of ${world.time} time, ` +
                `${formatCounted(operations, 'operation')}`,
            ),
    });
    const run = running.then((measured) => {
      ended += 1;
      endsAtMs = beganAtMs + ((env.now() - beganAtMs) * count) / ended;
      return { ...measured, endedAtMs: env.now() };
    });
    // If this run rejects, the error is reported later, when its result is awaited. Until then, prevent an
    // unhandled rejection.
    run.catch(() => {});
    inProgress.push(run);
  };
  return async () => {
    while (inProgress.length < ahead && started < count) startNext();
    try {
      // Race the run against the abort signal: a run in progress may not notice the signal at once, and
      // Ctrl-C should not wait for it.
      const result = await untilAborted(inProgress.shift() ?? null, signal);
      return signal.aborted ? null : result;
    } catch (error) {
      if (signal.aborted) return null;
      throw error;
    }
  };
}

/** Unlike a race against one lasting promise, this does not keep every run in memory. */
function untilAborted(run: Promise<FinishedRun> | null, signal: AbortSignal): Promise<FinishedRun | null> {
  if (run === null || signal.aborted) return Promise.resolve(null);
  return new Promise((resolve, reject) => {
    const onAbort = (): void => resolve(null);
    signal.addEventListener('abort', onAbort, { once: true });
    run.then(resolve, reject).finally(() => signal.removeEventListener('abort', onAbort));
  });
}

function formatTimeLeft(ms: number): string {
  return ms < 100_000
    ? `${Math.max(1, Math.ceil(ms / 1000))} s`
    : `${formatCount(Math.round(ms / 60_000))} min`;
}
