import { parentPort, Worker } from 'node:worker_threads';

/** The function that a worker thread runs for each request. Requests, progress and results are plain data. */
// biome-ignore lint/suspicious/noExplicitAny: only `any` matches both the parameters and the result of every handler.
type Handler = (request: any, onProgress: (progress: any) => void) => Promise<any>;

type ThreadMessage<Result> =
  { readonly progress: unknown } | { readonly result: Result } | { readonly error: unknown };

export interface WorkerThreadsOptions {
  /**
   * The CPU time after which a watchdog terminates the thread of an unanswered request. It counts CPU time so
   * that a busy or suspended machine does not trigger it. Default: no limit.
   */
  readonly cpuMsMax?: number;
  /** The size of each thread's heap. Default: Node's limit. */
  readonly heapMiBMax?: number;
  readonly workerData?: unknown;
}

/** A request exceeded the CPU time or the heap of its thread, which was therefore terminated. */
export class ThreadLimitExceeded extends Error {
  override readonly name = 'ThreadLimitExceeded';
}

const WATCHDOG_TICK_MS = 250;
/** The least CPU time that one tick is counted as, so that a request that waits forever also ends. */
const IDLE_TICK_CPU_MS = 10;

/**
 * A pool of up to `count` worker threads, which are started on demand. Each runs `script`, which must pass a
 * function of type `H` to `serveRequests`. A request waits until a thread is free.
 */
export class WorkerThreads<H extends Handler> {
  readonly #script: URL;
  readonly #options: WorkerThreadsOptions;
  readonly #threads = new Set<Worker>();
  /** The free places of the pool. A place is null until it has a thread, and after its thread has failed. */
  readonly #free: (Worker | null)[];
  readonly #waiting: ((place: Worker | null) => void)[] = [];
  /** The timer of the watchdog for each thread that is working on a request. */
  readonly #watchdogs = new Map<Worker, NodeJS.Timeout>();

  constructor(script: URL, count: number, options: WorkerThreadsOptions = {}) {
    this.#script = script;
    this.#options = options;
    this.#free = Array.from({ length: count }, () => null);
  }

  /** @throws ThreadLimitExceeded, or the error of the handler. The pool remains usable. */
  async run(request: Parameters<H>[0], onProgress?: Parameters<H>[1]): Promise<Awaited<ReturnType<H>>> {
    const place =
      this.#free.length > 0
        ? this.#free.pop()
        : await new Promise<Worker | null>((resolve) => this.#waiting.push(resolve));
    const thread = place ?? this.#startThread();
    let isUsable = false;
    try {
      return await new Promise((resolve, reject) => {
        thread.on('error', (error: NodeJS.ErrnoException) => {
          const isOutOfMemory = error?.code === 'ERR_WORKER_OUT_OF_MEMORY';
          reject(isOutOfMemory ? new ThreadLimitExceeded('its thread ran out of memory') : error);
        });
        thread.on('exit', () => reject(new Error('a worker thread exited unexpectedly')));
        thread.on('message', (message: ThreadMessage<ReturnType<H>>) => {
          if ('progress' in message) return onProgress?.(message.progress);
          isUsable = true;
          if ('result' in message) resolve(message.result);
          else reject(message.error);
        });
        this.#startWatchdog(thread, reject);
        thread.postMessage(request);
      });
    } finally {
      if (isUsable) this.#stopWatching(thread);
      else await this.#terminate(thread);
      const freed = isUsable ? thread : null;
      const next = this.#waiting.shift();
      if (next === undefined) this.#free.push(freed);
      else next(freed);
    }
  }

  /** Terminates all threads, abandoning the requests that are in progress or waiting. */
  async close(): Promise<void> {
    this.#waiting.length = 0;
    await Promise.all([...this.#threads].map((thread) => this.#terminate(thread)));
  }

  #startThread(): Worker {
    const { heapMiBMax, workerData } = this.#options;
    const resourceLimits = heapMiBMax === undefined ? {} : { maxOldGenerationSizeMb: heapMiBMax };
    const thread = new Worker(this.#script, { resourceLimits, workerData });
    this.#threads.add(thread);
    return thread;
  }

  #startWatchdog(thread: Worker, reject: (error: Error) => void): void {
    const { cpuMsMax } = this.#options;
    if (cpuMsMax === undefined) return;
    let usedMs = 0;
    let before = processCpuMs();
    const tick = (): void => {
      const now = processCpuMs();
      // The CPU time is that of the whole process, so each busy thread is charged an equal share.
      usedMs += Math.max(IDLE_TICK_CPU_MS, (now - before) / this.#watchdogs.size);
      before = now;
      if (usedMs >= cpuMsMax)
        reject(new ThreadLimitExceeded(`it did not end within ${cpuMsMax / 1000} s of CPU time`));
    };
    this.#watchdogs.set(thread, setInterval(tick, WATCHDOG_TICK_MS));
  }

  #stopWatching(thread: Worker): void {
    for (const event of ['message', 'error', 'exit']) thread.removeAllListeners(event);
    clearInterval(this.#watchdogs.get(thread));
    this.#watchdogs.delete(thread);
  }

  async #terminate(thread: Worker): Promise<void> {
    this.#stopWatching(thread);
    // The thread can still fail while it is being terminated, and an unhandled `error` event would throw.
    thread.on('error', () => {});
    await thread.terminate();
    this.#threads.delete(thread);
  }
}

function processCpuMs(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1000;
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
