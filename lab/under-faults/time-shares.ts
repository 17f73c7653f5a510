import { realNow } from '../sandbox/real-clock.ts';

/**
 * The fraction of the time budget after which the random sequences stop. The other `_UNTIL` constants are the
 * deadlines of the later phases. The time after the cluster phase is reserved for shrinking a failure.
 */
export const STANDALONE_UNTIL = 0.3;
/**
 * The fraction of the time budget after which the first simulated cluster stops its clients and faults. Its
 * shortened run is still checked, so that at least one cluster is tested however slow the machine or the
 * user's code is.
 */
export const FIRST_CLUSTER_UNTIL = 0.75;
export const CLUSTERS_UNTIL = 0.85;
/** The random sequences get the time up to this fraction that the clusters have not used. */
export const RESUMED_UNTIL = 0.8;
export const SHRINK_UNTIL = 0.95;

/** Divides the real time of one test among its phases. */
export class TimeShares {
  readonly #beganAt = realNow();
  readonly #timeMs: number;

  constructor(timeMs: number) {
    this.#timeMs = timeMs;
  }

  /** Returns the milliseconds left until this fraction of the time budget is used up, or 0 if it already is. */
  remainingMs(share: number): number {
    return Math.max(0, Math.floor(this.#beganAt + this.#timeMs * share - realNow()));
  }

  /** Returns a function that reports whether less than this fraction of the budget has passed since now. */
  allow(share: number): () => boolean {
    const endsAt = realNow() + Math.min(this.#timeMs * share, this.remainingMs(FIRST_CLUSTER_UNTIL));
    return () => realNow() < endsAt;
  }
}
