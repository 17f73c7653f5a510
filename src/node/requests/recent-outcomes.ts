import { RenewedMap } from '../../common/collections/renewed-map.ts';
import type { Index, Term } from '../../raft/log/entry.ts';

export interface AppliedOutcome {
  readonly term: Term;
  readonly result: unknown;
  /** The error with which the state machine refused the command, or null. If set, there is no result. */
  readonly refusal: Error | null;
}

/**
 * The maximum number of cached outcomes. The oldest are evicted, because results are user values and may be
 * large.
 */
const CACHED_OUTCOMES_MAX = 10_000;

/**
 * A cache of the outcomes of recently applied entries. A forwarded proposal needs it if the leader reports
 * its index only after the entry was applied locally.
 */
export class RecentOutcomes {
  /** The outcomes of consecutive entries, keyed by log index. */
  readonly #outcomes = new RenewedMap<Index, AppliedOutcome>();

  add(index: Index, outcome: AppliedOutcome): void {
    this.#outcomes.set(index, outcome);
    this.#outcomes.delete(index - CACHED_OUTCOMES_MAX);
  }

  get(index: Index): AppliedOutcome | undefined {
    return this.#outcomes.get(index);
  }
}
