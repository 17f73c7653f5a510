import { Worker } from 'node:worker_threads';
import type { RunResult } from '../../world/results/run-result.ts';
import type { Runner } from './runner.ts';

export type ThreadMessage =
  | { readonly progress: { readonly virtualMs: number; readonly operations: number } }
  | { readonly result: RunResult }
  | { readonly error: unknown };

/** A pool of worker threads that run scenarios. A run waits until a thread is free. */
export class RunThreads {
  readonly #threads: readonly Worker[];
  readonly #free: Worker[];
  readonly #waiting: ((thread: Worker) => void)[] = [];

  constructor(count: number) {
    this.#threads = Array.from(
      { length: count },
      () => new Worker(new URL('./run-thread.js', import.meta.url)),
    );
    this.#free = [...this.#threads];
  }

  readonly run: Runner = async (scenario, { seed, onProgress }) => {
    const thread = this.#free.pop() ?? (await new Promise<Worker>((resolve) => this.#waiting.push(resolve)));
    try {
      return await new Promise<RunResult>((resolve, reject) => {
        thread.removeAllListeners();
        thread
          .on('error', reject)
          .on('exit', () => reject(new Error('the worker thread exited during this run')));
        thread.on('message', (message: ThreadMessage) => {
          if ('progress' in message) onProgress?.(message.progress);
          else if ('result' in message) resolve(message.result);
          else reject(message.error);
        });
        thread.postMessage({ scenario, seed });
      });
    } finally {
      const next = this.#waiting.shift();
      if (next === undefined) this.#free.push(thread);
      else next(thread);
    }
  };

  /** Terminates all threads, abandoning the runs in progress. */
  async close(): Promise<void> {
    for (const thread of this.#threads) thread.removeAllListeners();
    await Promise.all(this.#threads.map((thread) => thread.terminate()));
  }
}
