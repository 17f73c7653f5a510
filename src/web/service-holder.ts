import { Closed } from '../common/errors.ts';
import type { PlainLogger } from '../common/plain-logger.ts';
import { messageOf } from '../platform/thrown-value.ts';
import type { Health, Service } from '../service/service.ts';
import type { ProcessService } from './process-state.ts';
import { nodeEnv, ServiceRun, type SharedServiceOptions } from './service-run.ts';
import { stopOnSignals } from './signals.ts';

const STARTING = 'the member is starting';

/** Decides when the service of a process starts and restarts. Each run begins only after the previous one has closed. */
export class ServiceHolder implements ProcessService {
  readonly #stopping = new AbortController();
  #options: SharedServiceOptions;
  #run: ServiceRun | null = null;
  #isReloaded = false;
  #isClosed = false;

  constructor(options: SharedServiceOptions) {
    this.#options = options;
    // A server that stops waits for its requests, and those would wait for a start that may never finish.
    this.stopping.addEventListener('abort', () => {
      if (this.#run?.service === null) void this.close();
    });
  }

  get stopping(): AbortSignal {
    return this.#stopping.signal;
  }

  get logger(): PlainLogger | undefined {
    return this.#options?.logger;
  }

  /** In production, a further evaluation is another route's copy of the same code, even if it comes during the shutdown. */
  reload(options: SharedServiceOptions): void {
    const isReplaced = nodeEnv() === 'development' || (this.#isClosed && nodeEnv() === 'test');
    if (!isReplaced || this.stopping.aborted) return;
    this.#options = options;
    this.#isReloaded = true;
    this.#isClosed = false;
  }

  async get(): Promise<Service> {
    for (;;) {
      const run = this.#currentRun();
      if (run === null) throw new Closed();
      await run.settled;
      // A hot reload or `close` can end a run while it starts.
      if (run !== this.#run || this.#isClosed) continue;
      if (run.failure !== null) throw run.failure.error;
      if (run.service !== null) return run.service;
    }
  }

  async readiness(): Promise<Health> {
    if (this.stopping.aborted) return unavailable('the process is stopping');
    const run = this.#currentRun();
    if (run === null) return unavailable('the service is closed');
    if (run.failure !== null) return unavailable(messageOf(run.failure.error));
    return run.service?.readiness() ?? unavailable(STARTING);
  }

  async liveness(): Promise<Health> {
    const run = this.#currentRun();
    if (run === null) return { ok: true, status: 200, reason: 'ok' };
    if (run.failure !== null) return unavailable(messageOf(run.failure.error));
    return run.service?.liveness() ?? { ok: true, status: 200, reason: STARTING };
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#run?.close();
  }

  /** Starts a run if one is due. Returns null once the service is closed. */
  #currentRun(): ServiceRun | null {
    if (this.#isClosed) return null;
    if (this.#run === null) stopOnSignals(this.#stopping, () => this.close());
    if (this.#run === null || this.#isReloaded || this.#run.failure?.mayRestart) {
      this.#isReloaded = false;
      this.#run = new ServiceRun(this.#options, this.#run?.close());
    }
    return this.#run;
  }
}

const unavailable = (reason: string): Health => ({ ok: false, status: 503, reason });
