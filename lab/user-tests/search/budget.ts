// A test counts its work, so that a seed gives one verdict on every machine. Real time matters only if the user sets `timeMs`.
import { realNow } from '../sandbox/real-clock.ts';

export interface BudgetOptions {
  readonly runs?: number | undefined;
  readonly timeMs?: number | undefined;
  readonly replay?: string | undefined;
}

/** Decides how long one test searches and shrinks. */
export class Budget {
  /** Whether the time ends the search, and not a number of runs. */
  readonly isTimed: boolean;
  readonly #beganAt = realNow();
  readonly #timeMs: number;
  #shrinkWork: number;

  /** @param shrinkWork - The work that shrinking may do, in the unit of `spend`. A replay shrinks only for its `timeMs`. */
  constructor({ runs, timeMs, replay }: BudgetOptions, shrinkWork: number) {
    this.#timeMs = timeMs ?? 0;
    this.isTimed = timeMs !== undefined && runs === undefined && replay === undefined;
    this.#shrinkWork = replay === undefined ? shrinkWork : 0;
  }

  /** The real time that is left of `timeMs`. */
  get leftMs(): number {
    return this.#beganAt + this.#timeMs - realNow();
  }

  /** Returns a function that reports whether the search may continue, until this fraction of `timeMs` has passed. */
  until(share: number): () => boolean {
    return () => !this.isTimed || this.leftMs > this.#timeMs * (1 - share);
  }

  /** Whether shrinking may try another case. It has its own work, and the rest of `timeMs`. */
  mayShrink(): boolean {
    return this.leftMs > 0 || this.#shrinkWork > 0;
  }

  /** Counts a case that shrinking has run. */
  spend(work: number): void {
    this.#shrinkWork -= work;
  }
}
