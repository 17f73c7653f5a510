import { Worker } from 'node:worker_threads';
import { type CandidateOutcome, type CandidateRequest, runCandidate } from './run-candidate.ts';

/** Runs fuzzer inputs. Outcomes are returned in request order, regardless of the number of workers. */
export interface WorkerPool {
  /**
   * @param shouldStop - Once it returns true for an outcome, no more requests are started, and the remaining
   *   ones have no outcome.
   */
  runAll(
    requests: readonly CandidateRequest[],
    shouldStop?: (outcome: CandidateOutcome) => boolean,
  ): Promise<CandidateOutcome[]>;
  close(): Promise<void>;
}

/** Runs the requests one after another in the current thread. */
export const inlinePool: WorkerPool = {
  runAll: (requests, shouldStop) => distribute([runCandidate], requests, shouldStop),
  close: () => Promise.resolve(),
};

/** Runs requests on `jobs` worker threads. Each thread takes the next request as soon as it is free. */
export class ThreadPool implements WorkerPool {
  readonly #workers: readonly Worker[];

  constructor(jobs: number) {
    this.#workers = Array.from({ length: jobs }, () => new Worker(new URL('./worker.js', import.meta.url)));
  }

  runAll(
    requests: readonly CandidateRequest[],
    shouldStop?: (outcome: CandidateOutcome) => boolean,
  ): Promise<CandidateOutcome[]> {
    const runners = this.#workers.map(
      (worker) => (request: CandidateRequest) => runOnWorker(worker, request),
    );
    return distribute(runners, requests, shouldStop);
  }

  async close(): Promise<void> {
    await Promise.all(this.#workers.map((worker) => worker.terminate()));
  }
}

async function distribute(
  workers: readonly ((request: CandidateRequest) => Promise<CandidateOutcome>)[],
  requests: readonly CandidateRequest[],
  shouldStop: (outcome: CandidateOutcome) => boolean = () => false,
): Promise<CandidateOutcome[]> {
  const outcomes: CandidateOutcome[] = [];
  const waiting = requests.entries();
  let isStopped = false;
  const work = async (runOne: (request: CandidateRequest) => Promise<CandidateOutcome>): Promise<void> => {
    while (!isStopped) {
      const { value, done } = waiting.next();
      if (done) return;
      const [at, request] = value;
      const outcome = await runOne(request);
      outcomes[at] = outcome;
      isStopped ||= shouldStop(outcome);
    }
  };
  await Promise.all(workers.map(work));
  return outcomes;
}

/** The message that a worker thread sends back for a request. */
export type WorkerResponse = { readonly outcome: CandidateOutcome } | { readonly error: unknown };

function runOnWorker(worker: Worker, request: CandidateRequest): Promise<CandidateOutcome> {
  return new Promise((resolve, reject) => {
    const done = (answer: () => void): void => {
      worker.off('message', onMessage).off('error', onError).off('exit', onExit);
      answer();
    };
    const onMessage = (answer: WorkerResponse): void =>
      done(() => ('outcome' in answer ? resolve(answer.outcome) : reject(answer.error)));
    const onError = (error: unknown): void => done(() => reject(error));
    const onExit = (): void => done(() => reject(new Error('a fuzzer worker exited unexpectedly')));
    worker.on('message', onMessage).on('error', onError).on('exit', onExit);
    worker.postMessage(request);
  });
}
