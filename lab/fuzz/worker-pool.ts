import { WorkerThreads } from '../worker-threads.ts';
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

/** Runs requests on `jobs` worker threads, or in the current thread if `jobs` is 1. */
export function workerPool(jobs: number): WorkerPool {
  if (jobs === 1) return inlinePool;
  const threads = new WorkerThreads<typeof runCandidate>(new URL('./worker.js', import.meta.url), jobs);
  return {
    runAll: (requests, shouldStop) => distribute(jobs, (one) => threads.run(one), requests, shouldStop),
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
): Promise<CandidateOutcome[]> {
  const outcomes: CandidateOutcome[] = [];
  const waiting = requests.entries();
  let isStopped = false;
  const work = async (): Promise<void> => {
    while (!isStopped) {
      const { value, done } = waiting.next();
      if (done) return;
      const [at, request] = value;
      const outcome = await runOne(request);
      outcomes[at] = outcome;
      isStopped ||= shouldStop(outcome);
    }
  };
  await Promise.all(Array.from({ length: jobs }, work));
  return outcomes;
}
