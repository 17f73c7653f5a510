import type { Clock } from '../../platform/clock.ts';
import { sizes } from '../../platform/sizes.ts';

/**
 * Limits how many asynchronous queries of one client start in an event-loop turn. The size of an answer is not
 * known until its promise settles, so a burst starts with a few queries, and the number doubles with each turn.
 * Pending queries do not count, because a query may wait for a long time on purpose (long polling).
 */
export class QueryPacer {
  readonly #clock: Clock;
  readonly #onResumed: () => void;
  #allowed = sizes.firstTurnQueries;
  #started = 0;

  /** @param onResumed - Called when `isExhausted` has become false again. */
  constructor(clock: Clock, onResumed: () => void) {
    this.#clock = clock;
    this.#onResumed = onResumed;
  }

  get isExhausted(): boolean {
    return this.#started >= this.#allowed;
  }

  onStarted(): void {
    this.#started += 1;
    if (this.#started === 1) this.#clock.endOfTurn(this.#onTurnEnded);
  }

  /** Starts again with a few queries per turn, after answers have had to wait for the client. */
  reset(): void {
    this.#allowed = Math.max(sizes.firstTurnQueries, this.#started);
  }

  readonly #onTurnEnded = (): void => {
    const wasExhausted = this.isExhausted;
    this.#allowed = wasExhausted ? Math.min(2 * this.#allowed, TURN_QUERIES_MAX) : sizes.firstTurnQueries;
    this.#started = 0;
    if (wasExhausted) this.#onResumed();
  };
}

const TURN_QUERIES_MAX = 256;
