import { backoffMs } from '../../../platform/backoff.ts';
import type { Clock } from '../../../platform/clock.ts';
import type { Random } from '../../../platform/random.ts';
import type { NextDue } from '../../protocol/queues.ts';

/** The pause after a round that left places free, although the watch still shows a due task. It may not have caught up yet. */
const REST = { fromMs: 25, toMs: 1000 };
/** A worker that has lost a race waits for one to this many of its round trips. */
const PATIENCE_TRIPS = 8;

/**
 * Decides when an idle worker claims. All idle workers learn of a new task at once, and each claim costs an entry. So a worker
 * that has got nothing lets the others go first, and claims only if the task is still there after its *patience*. A worker that has
 * got a task has no patience, so it wins the next race alone.
 */
export class ClaimPace {
  readonly #clock: Clock;
  readonly #random: Random;
  #next: NextDue = null;
  /** When the worker first saw that a task is due, or null if none is. */
  #dueSince: number | null = null;
  #patienceMs = 0;
  #restsUntil = 0;
  #rests = 0;

  constructor(clock: Clock, random: Random) {
    this.#clock = clock;
    this.#random = random;
  }

  onWatched(next: NextDue): void {
    this.#next = next;
    this.#restsUntil = 0;
    this.#rests = 0;
  }

  onRound(round: { free: number; claimed: number; reported: number; tookMs: number }): void {
    const { free, claimed, reported, tookMs } = round;
    this.#dueSince = null;
    if (claimed > 0) {
      this.#patienceMs = 0;
      this.#rests = 0;
    } else if (reported === 0) {
      const tripMs = Math.ceil(Math.min(Math.max(tookMs, REST.fromMs), REST.toMs));
      this.#patienceMs = this.#random.integer(tripMs, PATIENCE_TRIPS * tripMs);
    }
    if (claimed === free) return;
    this.#restsUntil = this.#clock.now() + backoffMs(REST, this.#rests);
    this.#rests += 1;
  }

  /** Returns how long the worker waits before it claims, unless the watch reports a change. */
  waitMs(leaderDateMs: number): number {
    const [fromMs, beforeMs] = this.#next ?? [Infinity, 0];
    if (leaderDateMs < fromMs && leaderDateMs >= beforeMs) {
      this.#dueSince = null;
      return fromMs - leaderDateMs;
    }
    const now = this.#clock.now();
    this.#dueSince ??= now;
    return Math.max(this.#dueSince + this.#patienceMs, this.#restsUntil) - now;
  }
}
