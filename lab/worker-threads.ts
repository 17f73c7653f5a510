import { parentPort, Worker } from 'node:worker_threads';

/** The function that a worker thread runs for each request. Requests, progress and results are plain data. */
// biome-ignore lint/suspicious/noExplicitAny: only `any` matches both the parameters and the result of every handler.
type Handler = (request: any, onProgress: (progress: any) => void) => Promise<any>;

type ThreadMessage<Result> =
  | { readonly progress: unknown }
  | { readonly result: Result }
  | { readonly error: unknown };

/**
 * A pool of worker threads. Each runs `script`, which must pass a function of type `H` to `serveRequests`.
 * A request waits until a thread is free.
 */
export class WorkerThreads<H extends Handler> {
  readonly #threads: readonly Worker[];
  readonly #free: Worker[];
  readonly #waiting: ((thread: Worker) => void)[] = [];

  constructor(script: URL, count: number) {
    this.#threads = Array.from({ length: count }, () => new Worker(script));
    this.#free = [...this.#threads];
  }

  async run(request: Parameters<H>[0], onProgress?: Parameters<H>[1]): Promise<Awaited<ReturnType<H>>> {
    const thread = this.#free.pop() ?? (await new Promise<Worker>((resolve) => this.#waiting.push(resolve)));
    try {
      return await new Promise((resolve, reject) => {
        thread.on('error', reject);
        thread.on('exit', () => reject(new Error('a worker thread exited unexpectedly')));
        thread.on('message', (message: ThreadMessage<ReturnType<H>>) => {
          if ('progress' in message) onProgress?.(message.progress);
          else if ('result' in message) resolve(message.result);
          else reject(message.error);
        });
        thread.postMessage(request);
      });
    } finally {
      stopListening(thread);
      const next = this.#waiting.shift();
      if (next === undefined) this.#free.push(thread);
      else next(thread);
    }
  }

  /** Terminates all threads, abandoning the requests in progress. */
  async close(): Promise<void> {
    for (const thread of this.#threads) stopListening(thread);
    await Promise.all(this.#threads.map((thread) => thread.terminate()));
  }
}

function stopListening(thread: Worker): void {
  for (const event of ['message', 'error', 'exit']) thread.removeAllListeners(event);
}

/** Answers the requests of a `WorkerThreads` pool. Call it from the worker thread's script. */
export function serveRequests(handler: Handler): void {
  const post = (message: ThreadMessage<unknown>): void => parentPort?.postMessage(message);
  parentPort?.on('message', (request: unknown) => {
    handler(request, (progress) => post({ progress })).then(
      (result) => post({ result }),
      (error: unknown) => post({ error }),
    );
  });
}
