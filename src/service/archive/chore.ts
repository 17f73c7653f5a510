import { backoffMs } from '../../platform/backoff.ts';
import type { Clock } from '../../platform/clock.ts';

export const RETRY = { fromMs: 1000, toMs: 60_000 };

/** Runs long work beside the moments, one piece at a time, and pauses after a failure. */
export class Chore {
  readonly #clock: Clock;
  readonly #onFailed: (error: unknown) => void;
  #running: Promise<void> | null = null;
  #failures = 0;
  #notBefore = 0;

  constructor(clock: Clock, onFailed: (error: unknown) => void) {
    this.#clock = clock;
    this.#onFailed = onFailed;
  }

  get isReady(): boolean {
    return this.#running === null && this.#clock.now() >= this.#notBefore;
  }

  /** Resolves once no work is running. It never rejects. */
  get ended(): Promise<void> {
    return this.#running ?? Promise.resolve();
  }

  start(work: Promise<void>): void {
    const onFailed = (error: unknown): void => {
      this.#notBefore = this.#clock.now() + backoffMs(RETRY, this.#failures);
      this.#failures += 1;
      this.#onFailed(error);
    };
    const onDone = (): void => {
      this.#failures = 0;
    };
    this.#running = work.then(onDone, onFailed).finally(() => {
      this.#running = null;
    });
  }
}
