import { Overloaded } from '../errors.ts';

export interface TimedCall {
  readonly begunAt: number;
  readonly timeoutMs: number;
}

/**
 * Decides which calls to drop from a queue that is served in turns, oldest first.
 *
 * If calls arrive faster than they are served, each reaches the front just before its timeout, and all work is done for
 * callers that have left. So a call is dropped if it has less than two turns left. Three conditions protect the calls that
 * would have succeeded:
 *
 * - The shorter of the last two turns counts, so one slow write or one election drops nothing.
 * - No call is dropped in the first half of its timeout.
 * - A call gives way only to one that has enough time, so a single burst is served to its end.
 */
export class Backlog {
  #endedAt: number | null = null;
  #lastTurnMs = 0;
  #neededMs = 0;

  /** @param hasLeftCalls - Whether calls had to wait for the next turn. */
  onTurnEnded(now: number, hasLeftCalls: boolean): void {
    const turnMs = hasLeftCalls ? now - (this.#endedAt ?? now) : 0;
    this.#neededMs = 2 * Math.min(turnMs, this.#lastTurnMs);
    this.#lastTurnMs = turnMs;
    this.#endedAt = hasLeftCalls ? now : null;
  }

  /**
   * @param newest - The call at the end of the queue.
   * @param afterwardsMs - The time that a call still needs once it has left the queue.
   */
  drops(call: TimedCall, newest: TimedCall, now: number, afterwardsMs = 0): boolean {
    const neededMs = this.#neededMs + afterwardsMs;
    return this.#neededMs > 0 && isLate(call, now, neededMs) && !isLate(newest, now, neededMs);
  }
}

/**
 * Like `Backlog`, for a queue that is served continuously, and whose calls need a known time once they have left it.
 *
 * That time is an estimate. Without a margin, half of the calls that are served under overload would still time out. But
 * a margin also drops calls that would just have succeeded. So it applies only while calls with at least that timeout are
 * known to be too many, which is for five timeouts after one of them was late without the margin.
 */
export class LateCalls {
  readonly #marginMs: number;
  #overload = { timeoutMs: 0, until: 0 };

  constructor(marginMs: number) {
    this.#marginMs = marginMs;
  }

  drops(call: TimedCall, newest: TimedCall, now: number, afterwardsMs: number): boolean {
    const { timeoutMs } = call;
    const isOverloaded = now < this.#overload.until && timeoutMs <= this.#overload.timeoutMs;
    if (!isOverloaded && isLate(call, now, afterwardsMs))
      this.#overload = { timeoutMs, until: now + 5 * timeoutMs };
    else if (!isOverloaded) return false;
    const neededMs = afterwardsMs + this.#marginMs;
    return isLate(call, now, neededMs) && !isLate(newest, now, neededMs);
  }
}

function isLate({ begunAt, timeoutMs }: TimedCall, now: number, neededMs: number): boolean {
  return begunAt + timeoutMs - now < Math.min(neededMs, timeoutMs / 2);
}

export function droppedFromBacklog(): Overloaded {
  return new Overloaded(
    'pending-requests',
    'the command was not proposed: it waited behind other commands until it could no longer finish in time; send fewer, then retry',
  );
}
