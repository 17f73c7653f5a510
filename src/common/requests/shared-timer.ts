import type { Clock, TimerHandle } from '../../platform/clock.ts';
import { LinkedList, type ListNode } from '../collections/linked-list.ts';

/** An object that is notified when its timer fires. */
export interface TimerTarget {
  onDue(): void;
}

/** The operations with which a request sets and clears the timer for its timeout. */
export interface Timers {
  setTimer(delayMs: number, target: TimerTarget): TimerHandle;
  clearTimer(handle: TimerHandle): void;
}

/** Returns `Timers` that use a separate clock timer for each request. */
export function dedicatedTimers(clock: Pick<Clock, 'setTimer' | 'clearTimer'>): Timers {
  return {
    setTimer: (delayMs, target) => clock.setTimer(delayMs, () => target.onDue()),
    clearTimer: (handle) => clock.clearTimer(handle),
  };
}

/**
 * Timers for request timeouts. Nearly all requests have the same timeout and finish long before it expires,
 * so they wait in one queue behind a single clock timer. A timer per request would cost more than the rest of
 * the request. Requests with any other timeout get their own timer.
 */
export class SharedTimer implements Timers {
  readonly #clock: Clock;
  readonly #dedicated: Timers;
  readonly #sharedDelayMs: number;
  /** The queued timers. All have the same delay, so insertion order is also expiry order. */
  readonly #queue = new LinkedList<QueuedTimer>();
  /**
   * The one clock timer that serves all queued timeouts. It keeps running when the queue empties, because the
   * next request is likely to reuse it soon.
   */
  #timer: TimerHandle | null = null;
  #isStopped = false;

  constructor(clock: Clock, sharedDelayMs: number) {
    this.#clock = clock;
    this.#dedicated = dedicatedTimers(clock);
    this.#sharedDelayMs = sharedDelayMs;
  }

  setTimer(delayMs: number, target: TimerTarget): TimerHandle {
    if (delayMs !== this.#sharedDelayMs) return this.#dedicated.setTimer(delayMs, target);
    const queued = new QueuedTimer(this.#queue, this.#clock.now() + delayMs, target);
    if (this.#timer === null) this.#arm(delayMs);
    return queued;
  }

  clearTimer(handle: TimerHandle): void {
    if (!(handle instanceof QueuedTimer)) {
      this.#dedicated.clearTimer(handle);
      return;
    }
    this.#queue.remove(handle.node);
    if (this.#isStopped) this.#disarmIfEmpty();
  }

  /**
   * Signals that no more requests will start. Once the pending ones finish, the shared timer is cleared so
   * that it does not keep the process alive.
   */
  stop(): void {
    this.#isStopped = true;
    this.#disarmIfEmpty();
  }

  #arm(delayMs: number): void {
    this.#timer = this.#clock.setTimer(delayMs, () => this.#onTimer());
  }

  #onTimer(): void {
    const now = this.#clock.now();
    for (let node = this.#queue.first; node !== null; node = this.#queue.first) {
      const queued = node.value;
      if (queued.dueAt > now) {
        this.#arm(queued.dueAt - now);
        return;
      }
      this.#queue.remove(node);
      queued.target.onDue();
    }
    // Reset `#timer` only after the callbacks of the expired timeouts have run. If one of them starts a new
    // request, that request sees `#timer` as still set, and joins the queue without starting a second clock
    // timer.
    this.#timer = null;
  }

  #disarmIfEmpty(): void {
    if (this.#queue.first !== null || this.#timer === null) return;
    this.#clock.clearTimer(this.#timer);
    this.#timer = null;
  }
}

class QueuedTimer implements TimerHandle {
  readonly timer = null;
  readonly dueAt: number;
  readonly target: TimerTarget;
  readonly node: ListNode<QueuedTimer>;

  constructor(queue: LinkedList<QueuedTimer>, dueAt: number, target: TimerTarget) {
    this.dueAt = dueAt;
    this.target = target;
    this.node = queue.append(this);
  }
}
