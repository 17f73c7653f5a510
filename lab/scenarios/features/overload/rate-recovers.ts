import type { Checker } from '../../../worlds/checkers/checker.ts';

/** A call that was made at a fixed rate, whether or not earlier ones had ended. */
export interface Arrival {
  /** The time of the call on the clock of the simulation. */
  readonly atMs: number;
  readonly hasSucceeded: boolean;
}

const CALLS_MIN = 10;
/** The share of the calls that must succeed for a rate to count as served. */
const SERVED_SHARE = 0.9;
/** The calls of this many timeouts are also judged alone, so that a long run does not hide a late recovery. */
const FIRST_TIMEOUTS = 3;

/**
 * Detects a metastable failure: a backlog that keeps the cluster from serving its usual load after its cause has gone
 * (Bronson et al., HotOS 2021).
 *
 * Does not check: a rate that was not served before the first fault, or a run that ends too soon after the last.
 */
export class RateRecovers implements Checker {
  readonly name = 'rate-recovers';
  readonly property =
    'A rate that the cluster sustained before the faults is served again within two timeouts of their end.';
  readonly watches = [] as const;
  readonly #arrivals: () => readonly Arrival[];
  readonly #faultTimes: () => readonly number[];
  readonly #timeoutMs: number;

  constructor(faultTimes: () => readonly number[], timeoutMs: number, arrivals: () => readonly Arrival[]) {
    this.#arrivals = arrivals;
    this.#faultTimes = faultTimes;
    this.#timeoutMs = timeoutMs;
  }

  get hasExamined(): boolean {
    const [arrivals, faultTimes] = [this.#arrivals(), this.#faultTimes()];
    if (faultTimes.length === 0) return false;
    const beginMs = Math.min(...faultTimes);
    const earlier = arrivals.filter(({ atMs }) => atMs < beginMs);
    // The first fault can also make the calls fail that are in flight.
    const before = earlier.slice(0, Math.ceil(0.8 * earlier.length));
    return Math.min(before.length, this.#after.length) >= CALLS_MIN && isServed(before);
  }

  finish(): string | null {
    const after = this.#after;
    if (!this.hasExamined) return null;
    const untilMs = this.#dueMs + FIRST_TIMEOUTS * this.#timeoutMs;
    const first = after.filter(({ atMs }, position) => atMs < untilMs || position < CALLS_MIN);
    const failed = [first, after].find((calls) => !isServed(calls));
    if (failed === undefined) return null;
    return `only ${successesIn(failed)} of the first ${failed.length} calls succeeded that began two timeouts or more after the last fault`;
  }

  get #dueMs(): number {
    return Math.max(...this.#faultTimes()) + 2 * this.#timeoutMs;
  }

  get #after(): Arrival[] {
    const dueMs = this.#dueMs;
    return this.#arrivals().filter(({ atMs }) => atMs >= dueMs);
  }
}

const successesIn = (calls: readonly Arrival[]): number =>
  calls.filter(({ hasSucceeded }) => hasSucceeded).length;
const isServed = (calls: readonly Arrival[]): boolean => successesIn(calls) >= SERVED_SHARE * calls.length;
