import { Closed } from '../common/errors.ts';
import type { PlainLogger } from '../common/plain-logger.ts';
import { messageOf } from '../platform/thrown-value.ts';
import type { Health, Service } from '../service/service.ts';
import type { ProcessService } from './process-state.ts';
import { type Failure, nodeEnv, ServiceRun, type SharedServiceOptions } from './service-run.ts';
import { stopOnSignals } from './signals.ts';

const STARTING = 'the member is starting';

/** Decides when the service of a process starts and restarts. Each run begins only after the previous one has closed. */
export class ServiceHolder implements ProcessService {
  readonly #stopping = new AbortController();
  #options: SharedServiceOptions;
  #run: ServiceRun | null = null;
  /** The failure of an earlier run, unless a start has succeeded since. */
  #earlierFailure: Failure | null = null;
  #isListening = false;
  #isReloaded = false;
  #isClosed = false;

  constructor(options: SharedServiceOptions) {
    this.#options = options;
    // A server that stops waits for its requests, and those would wait for a start that may never finish.
    this.stopping.addEventListener('abort', () => {
      if (!this.#run?.service) void this.close();
    });
    // A listener cannot run while its thread is busy, so it would delay the end of a build's workers.
    if (process.env.NEXT_PHASE !== 'phase-production-build') this.#listen();
  }

  get stopping(): AbortSignal {
    return this.#stopping.signal;
  }

  get options(): SharedServiceOptions {
    return this.#options;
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
    return this.#failedHealth() ?? run.service?.readiness() ?? unavailable(STARTING);
  }

  async liveness(): Promise<Health> {
    const run = this.#currentRun();
    if (run === null) return { ok: true, status: 200, reason: 'ok' };
    return this.#failedHealth() ?? run.service?.liveness() ?? { ok: true, status: 200, reason: STARTING };
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#run?.close();
  }

  /** A probe restarts a failed run before it answers, so it would never see the failure in the current run. */
  #lastFailure(): Failure | null {
    return this.#run?.failure ?? (this.#run?.service ? null : this.#earlierFailure);
  }

  #failedHealth(): Health | null {
    const failure = this.#lastFailure();
    return failure && unavailable(messageOf(failure.error));
  }

  #listen(): void {
    if (this.#isListening) return;
    this.#isListening = true;
    stopOnSignals(this.#stopping, () => (this.#run === null ? null : this.close()));
  }

  /** Starts a run if one is due. Returns null once the service is closed. */
  #currentRun(): ServiceRun | null {
    if (this.#isClosed) return null;
    this.#listen();
    if (this.#run === null || this.#isReloaded || this.#run.failure?.mayRestart) {
      this.#isReloaded = false;
      this.#earlierFailure = this.#lastFailure();
      this.#run = new ServiceRun(this.#options, this.#run?.close());
    }
    return this.#run;
  }
}

const unavailable = (reason: string): Health => ({ ok: false, status: 503, reason });
