import { Backlog, type TimedCall } from '../../../common/requests/backlog.ts';
import type { Clock } from '../../../platform/clock.ts';
import { Timer } from '../../../platform/timer.ts';

interface Waiter extends TimedCall {
  end(isAdmitted: boolean): void;
}

/** One ticket has the lock while the next waits for it. More would wait for so long that they need renewals. */
const TICKETS_MAX = 2;

/**
 * Limits the tickets of one client's transactions. The other callers wait locally, because each ticket is renewed by
 * commands that store the whole queue, and the renewals of a thousand would leave no time for anything else.
 */
export class TicketLimit {
  readonly #clock: Clock;
  readonly #waiting = new Set<Waiter>();
  /** A turn lasts until all tickets have been replaced, which is about as long as a new one waits for the lock. */
  readonly #backlog = new Backlog();
  readonly #onLeft = new Set<() => void>();
  #newest: Waiter | null = null;
  #taken = 0;
  #returned = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  get isInUse(): boolean {
    return this.#taken > this.#returned;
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

  /** Waits until the caller may take a ticket. Gives false once that could not get the lock before the deadline. */
  enter(deadline: number): Promise<boolean> {
    return new Promise((resolve) => {
      const [timer, begunAt] = [new Timer(this.#clock), this.#clock.now()];
      const end = (isAdmitted: boolean): void => {
        this.#waiting.delete(waiter);
        timer.stop();
        if (isAdmitted) this.#taken += 1;
        resolve(isAdmitted);
      };
      const waiter = { begunAt, timeoutMs: Math.max(0, deadline - begunAt), end };
      if (this.#taken - this.#returned < TICKETS_MAX) return end(true);
      this.#waiting.add(waiter);
      this.#newest = waiter;
      timer.start(waiter.timeoutMs, () => end(false));
    });
  }

  leave(): void {
    const now = this.#clock.now();
    this.#returned += 1;
    for (const listener of this.#onLeft) listener();
    if (this.#returned % TICKETS_MAX === 0 || this.#waiting.size === 0)
      this.#backlog.onTurnEnded(now, this.#waiting.size > 0);
    for (const waiter of this.#waiting) {
      const isAdmitted = !this.#backlog.drops(waiter, this.#newest ?? waiter, now);
      waiter.end(isAdmitted);
      if (isAdmitted) return;
    }
  }
}
