import { programUrl } from '../../../src/platform/system/node-bundle.ts';
import {
  ThreadLimitExceeded,
  WorkerThreads,
  type WorkerThreadsOptions,
} from '../../support/worker-threads.ts';
import type { Probe } from './probes.ts';
import { type CandidateOutcome, type CandidateRequest, runCandidate } from './run-candidate.ts';

/** Runs fuzzer inputs. Outcomes are returned in request order, regardless of the number of workers. */
export interface WorkerPool {
  /**
   * Runs the requested scenarios and returns their outcomes in order.
   *
   * @param shouldStop - Once it returns true for an outcome, no more requests are started, and the remaining
   *   ones have no outcome.
   */
  runAll(
    requests: readonly CandidateRequest[],
    shouldStop?: (outcome: CandidateOutcome) => boolean,
  ): Promise<CandidateOutcome[]>;
  close(): Promise<void>;
}

/**
 * A `WorkerPool` without worker threads: it runs the fuzzer's scenarios one after another in the current
 * thread.
 */
export const inlinePool: WorkerPool = {
  runAll: (requests, shouldStop) => distribute(1, runCandidate, requests, shouldStop),
  close: () => Promise.resolve(),
};

/** The name of the violation of a run whose thread was terminated, because the run did not end. */
export const watchdogChecker = 'watchdog';

/**
 * The limits of one run. They end the loops that the step budget cannot count: those inside one event, whether
 * synchronous or made of microtasks. A run that uses up its step budget must stay well below them.
 */
export const RUN_LIMITS: WorkerThreadsOptions = { cpuMsMax: 60_000, heapMiBMax: 2_048 };

/**
 * Runs requests on `jobs` worker threads, under a watchdog. Even one job gets a thread, because an endless loop
 * in the current thread could not be stopped.
 *
 * @param signal - Makes `runAll` return at once, with the outcomes that precede the first unfinished run.
 * @param probes - The situations to record. Probes quote the separate modules, so the threads then load those.
 */
export function workerPool(jobs: number, signal?: AbortSignal, probes: readonly Probe[] = []): WorkerPool {
  // A thread can load only compiled code, and tests may run this module from its source.
  if (jobs === 1 && import.meta.url.endsWith('.ts')) return inlinePool;
  const separate = new URL('./worker.js', import.meta.url);
  const threads = new WorkerThreads(probes.length > 0 ? separate : programUrl(separate), jobs, {
    ...RUN_LIMITS,
    workerData: probes,
  });
  return poolOf(threads, jobs, signal);
}

/** Returns a pool that uses the given threads, which must answer requests as `runCandidate` does. */
export function poolOf(
  threads: Pick<WorkerThreads<typeof runCandidate>, 'run' | 'close'>,
  jobs: number,
  signal?: AbortSignal,
): WorkerPool {
  const runOne: typeof runCandidate = (request) =>
    threads.run(request).catch((error: unknown) => {
      if (!(error instanceof ThreadLimitExceeded)) throw error;
      const message = `livelock: the run was terminated, because ${error.message}`;
      const violation = { checker: watchdogChecker, message, atMs: request.scenario.durationMs };
      return { violation, virtualMs: 0, injected: [] };
    });
  return {
    runAll: (requests, shouldStop) => distribute(jobs, runOne, requests, shouldStop, signal),
    close: () => threads.close(),
  };
}

/**
 * Runs the fuzzer's scenarios on worker threads, up to `jobs` at a time, starting them in the order given.
 */
async function distribute(
  jobs: number,
  runOne: typeof runCandidate,
  requests: readonly CandidateRequest[],
  shouldStop: (outcome: CandidateOutcome) => boolean = () => false,
  signal?: AbortSignal,
): Promise<CandidateOutcome[]> {
  const outcomes: CandidateOutcome[] = [];
  const waiting = requests.entries();
  let isStopped = false;
  const work = async (): Promise<void> => {
    while (!isStopped && signal?.aborted !== true) {
      const { value, done } = waiting.next();
      if (done) return;
      const [at, request] = value;
      const outcome = await runOne(request);
      outcomes[at] = outcome;
      isStopped ||= shouldStop(outcome);
    }
  };
  await new Promise((resolve, reject) => {
    signal?.addEventListener('abort', resolve);
    Promise.all(Array.from({ length: jobs }, work))
      .then(resolve, reject)
      .finally(() => signal?.removeEventListener('abort', resolve));
  });
  // biome-ignore lint/complexity/useIndexOf: `indexOf` skips the holes of an array.
  const unfinished = outcomes.findIndex((outcome) => outcome === undefined);
  return outcomes.slice(0, unfinished < 0 ? outcomes.length : unfinished);
}
