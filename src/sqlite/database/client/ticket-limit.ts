import type { Clock } from '../../../platform/clock.ts';
import { Timer } from '../../../platform/timer.ts';

interface Waiter<Held> {
  readonly calledAt: number;
  end(outcome: Held | boolean): void;
}

/** One ticket has the lock while the next waits for it. More would wait for so long that they need renewals. */
const TICKETS_MAX = 2;

/**
 * Limits the tickets of one client's transactions. The other callers wait locally, because each ticket is renewed by
 * commands that store the whole queue, and the renewals of a thousand would leave no time for anything else.
 *
 * **Why overload wastes no work.** Under lasting overload, each caller takes its ticket just before its deadline. The ticket
 * then keeps its place, and passes to the caller that has waited longest. So no caller has to be turned away on a guess.
 */
export class TicketLimit<Held extends { readonly grantedAfter: number }> {
  readonly #clock: Clock;
  readonly #waiting = new Set<Waiter<Held>>();
  readonly #onLeft = new Set<() => void>();
  #latestDeadline = 0;
  #taken = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  get isInUse(): boolean {
    return this.#taken > 0;
  }

  /** The time until which a waiting caller could use a ticket that is passed on, or 0 if no caller waits. */
  get wantedUntil(): number {
    return this.#waiting.size > 0 ? this.#latestDeadline : 0;
  }

  /** Resolves when a ticket is next given up, or after this time. */
  untilOneLeaves(waitMaxMs: number): Promise<void> {
    return new Promise((resolve) => {
      const timer = new Timer(this.#clock);
      const end = (): void => {
        this.#onLeft.delete(end);
        timer.stop();
        resolve();
      };
      this.#onLeft.add(end);
      timer.start(waitMaxMs, end);
    });
  }

  /** Resolves with true if the caller may take a ticket, with a ticket that has the lock, or with false at the deadline. */
  enter(deadline: number): Promise<Held | boolean> {
    return new Promise((resolve) => {
      const [timer, calledAt] = [new Timer(this.#clock), this.#clock.now()];
      const end = (outcome: Held | boolean): void => {
        this.#waiting.delete(waiter);
        timer.stop();
        if (outcome === true) this.#taken += 1;
        resolve(outcome);
      };
      const waiter = { calledAt, end };
      if (this.#taken < TICKETS_MAX) return end(true);
      this.#waiting.add(waiter);
      this.#latestDeadline = Math.max(this.#latestDeadline, deadline);
      timer.start(Math.max(0, deadline - calledAt), () => end(false));
    });
  }

  /** Offers a ticket that has the lock, and whose caller has left. Returns whether another caller has taken it. */
  passOn(held: Held): boolean {
    const [first] = this.#waiting;
    // A transaction's SQL sees the time of the grant, which must not precede its call.
    if (first === undefined || first.calledAt > held.grantedAfter) return false;
    first.end(held);
    return true;
  }

  leave(): void {
    this.#taken -= 1;
    for (const listener of this.#onLeft) listener();
    const [first] = this.#waiting;
    first?.end(true);
  }
}
