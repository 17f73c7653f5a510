import { Worker } from 'node:worker_threads';
import { type TryOutcome, type TryRequest, tryCandidate } from './try-candidate.ts';

/** Runs fuzzer inputs. Outcomes are returned in request order, regardless of the number of workers. */
export interface Crew {
  /**
   * @param shouldStop - Once it returns true for an outcome, no more requests are started, and the remaining
   *   ones have no outcome.
   */
  tryAll(requests: readonly TryRequest[], isEnough?: (outcome: TryOutcome) => boolean): Promise<TryOutcome[]>;
  close(): Promise<void>;
}

/** Runs the requests one after another in the current thread. */
export const soloCrew: Crew = {
  tryAll: (requests, isEnough) => takeInTurn([tryCandidate], requests, isEnough),
  close: () => Promise.resolve(),
};

/** Runs requests on `jobs` worker threads. Each thread takes the next request as soon as it is free. */
export class WorkerCrew implements Crew {
  readonly #workers: readonly Worker[];

  constructor(jobs: number) {
    this.#workers = Array.from({ length: jobs }, () => new Worker(new URL('./worker.js', import.meta.url)));
  }

  tryAll(
    requests: readonly TryRequest[],
    isEnough?: (outcome: TryOutcome) => boolean,
  ): Promise<TryOutcome[]> {
    const asking = this.#workers.map((worker) => (request: TryRequest) => ask(worker, request));
    return takeInTurn(asking, requests, isEnough);
  }

  async close(): Promise<void> {
    await Promise.all(this.#workers.map((worker) => worker.terminate()));
  }
}

async function takeInTurn(
  workers: readonly ((request: TryRequest) => Promise<TryOutcome>)[],
  requests: readonly TryRequest[],
  isEnough: (outcome: TryOutcome) => boolean = () => false,
): Promise<TryOutcome[]> {
  const outcomes: TryOutcome[] = [];
  const waiting = requests.entries();
  let isOver = false;
  const work = async (tryOne: (request: TryRequest) => Promise<TryOutcome>): Promise<void> => {
    while (!isOver) {
      const { value, done } = waiting.next();
      if (done) return;
      const [at, request] = value;
      const outcome = await tryOne(request);
      outcomes[at] = outcome;
      isOver ||= isEnough(outcome);
    }
  };
  await Promise.all(workers.map(work));
  return outcomes;
}

/** The message that a worker thread sends back for a request. */
export type Answer = { readonly outcome: TryOutcome } | { readonly error: unknown };

function ask(worker: Worker, request: TryRequest): Promise<TryOutcome> {
  return new Promise((resolve, reject) => {
    const done = (answer: () => void): void => {
      worker.off('message', onMessage).off('error', onError).off('exit', onExit);
      answer();
    };
    const onMessage = (answer: Answer): void =>
      done(() => ('outcome' in answer ? resolve(answer.outcome) : reject(answer.error)));
    const onError = (error: unknown): void => done(() => reject(error));
    const onExit = (): void => done(() => reject(new Error('a fuzzer worker exited unexpectedly')));
    worker.on('message', onMessage).on('error', onError).on('exit', onExit);
    worker.postMessage(request);
  });
}
