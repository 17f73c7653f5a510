import type { Checker } from '../../checkers/checker.ts';
import { whyEndsByItself } from '../../scenario/fault-traits.ts';
import type { Scenario } from '../../scenario/scenario.ts';

/** A call that was made at a fixed rate, whether or not earlier ones had ended. */
export interface Arrival {
  /** The time of the call on the scenario's timeline. */
  readonly atMs: number;
  readonly hasSucceeded: boolean;
}

const CALLS_MIN = 10;
/** The share of the calls that must succeed for a rate to count as served. */
const SERVED_SHARE = 0.9;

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
  readonly #faultsBeginMs: number;
  readonly #dueMs: number;

  constructor({ timeline }: Scenario, timeoutMs: number, arrivals: () => readonly Arrival[]) {
    this.#arrivals = arrivals;
    // The first fault can also make the calls fail that are in flight.
    this.#faultsBeginMs = 0.8 * Math.min(...timeline.map(({ atMs }) => atMs));
    this.#dueMs =
      Math.max(
        ...timeline.map(
          ({ atMs, forMs, fault }) =>
            atMs + (forMs ?? (whyEndsByItself(fault) ? 0 : Number.POSITIVE_INFINITY)),
        ),
      ) +
      2 * timeoutMs;
  }

  get hasExamined(): boolean {
    const before = this.#arrivals().filter(({ atMs }) => atMs < this.#faultsBeginMs);
    return Math.min(before.length, this.#after.length) >= CALLS_MIN && isServed(before);
  }

  finish(): string | null {
    const after = this.#after;
    if (!this.hasExamined || isServed(after)) return null;
    return `only ${successesIn(after)} of the ${after.length} calls succeeded that began two timeouts or more after the last fault`;
  }

  get #after(): Arrival[] {
    return this.#arrivals().filter(({ atMs }) => atMs >= this.#dueMs);
  }
}

const successesIn = (calls: readonly Arrival[]): number =>
  calls.filter(({ hasSucceeded }) => hasSucceeded).length;
const isServed = (calls: readonly Arrival[]): boolean => successesIn(calls) >= SERVED_SHARE * calls.length;
