import { onAbort } from '../../platform/on-abort.ts';

/** A job has two loops, so up to eight jobs never wait. */
const STEPS_MAX = 16;
/** The key under which the lab gives a coordinator's `platform` a smaller limit, so that a single job reaches it. */
export const JOB_STEPS_MAX = Symbol('job steps max');

/**
 * Limits how many jobs of one coordinator call the cluster at a time. Jobs that are due together then wait here, and
 * not in front of the application's calls and the renewals of its leases. To a job, the wait is like a slow network.
 */
export class JobPacer {
  readonly #waiting = new Set<() => void>();
  readonly #stepsMax: number;
  #running = 0;

  constructor(stepsMax: number = STEPS_MAX) {
    this.#stepsMax = stepsMax;
  }

  /**
   * Runs a step in its turn, unless the signal aborts first. The step must call `release` before it waits for anything
   * but the cluster, because what it waits for may need a turn too.
   */
  async run(signal: AbortSignal, step: (release: () => void) => Promise<void>): Promise<void> {
    if (this.#running < this.#stepsMax) this.#running += 1;
    else if (!(await this.#wait(signal))) return;
    let isReleased = false;
    const release = (): void => {
      if (isReleased) return;
      isReleased = true;
      const [next] = this.#waiting;
      if (next === undefined) this.#running -= 1;
      else next();
    };
    await step(release).finally(release);
  }

  /** Resolves with true once a step has passed its turn on to the caller. */
  #wait(signal: AbortSignal): Promise<boolean> {
    return new Promise((resolve) => {
      const admit = (): void => {
        this.#waiting.delete(admit);
        stopListening();
        resolve(true);
      };
      this.#waiting.add(admit);
      const stopListening = onAbort(signal, () => {
        this.#waiting.delete(admit);
        resolve(false);
      });
    });
  }
}
