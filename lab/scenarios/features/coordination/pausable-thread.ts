import type { RequestOptions } from '../../../../src/common/requests/request.ts';
import { Compacted } from '../../../../src/common/subscriptions/cursor-errors.ts';
import type { Subscription } from '../../../../src/common/subscriptions/subscription.ts';
import type { CoordinationCluster } from '../../../../src/coordination/index.ts';
import type { Clock, TimerHandle } from '../../../../src/platform/clock.ts';
import type { SentCommand } from './coordinated-kv.ts';

/** Replaces the default timeout of the node or client, which a scenario can make too short for any call. */
const withTimeout = <Options extends RequestOptions>(options: Options | undefined): Options =>
  ({ ...options, timeoutMs: options?.timeoutMs ?? 3000 }) as Options;

interface Held {
  readonly isTimer: boolean;
  readonly callback: () => void;
}

/**
 * The thread in which a participant runs. While it is paused, its timers and the results of its calls are held back,
 * as if its event loop were blocked. It works in both worlds, and its clock can run at a wrong rate.
 */
export class PausableThread {
  readonly clock: Clock;
  /**
   * Delays the first event of the next subscription, as a slow connection would, while other calls are answered. With
   * `isCompacted`, the subscription then fails, as if its replica had caught up from a snapshot.
   */
  nextLag: { readonly ms: number; readonly isCompacted: boolean } | null = null;
  readonly #base: Clock;
  readonly #timers = new Set<TimerHandle>();
  readonly #subscriptions: Subscription<unknown>[] = [];
  /** The callbacks that wait for the end of a pause, or null while the thread runs. */
  #held: Held[] | null = null;

  constructor(base: Clock, rate: number) {
    this.#base = base;
    this.clock = {
      now: () => base.now() * rate,
      // A wall clock that gained on the slow clock would look like a suspension, and make up for the drift.
      wall: () => base.wall() + base.now() * (rate - 1),
      endOfTurn: (callback) => base.endOfTurn(() => this.#run(false, callback)),
      setTimer: (delayMs, callback) => {
        const timer: TimerHandle = base.setTimer(delayMs / rate, () =>
          this.#run(true, () => this.#timers.delete(timer) && callback()),
        );
        this.#timers.add(timer);
        return timer;
      },
      clearTimer: (timer) => {
        if (this.#timers.delete(timer)) base.clearTimer(timer);
      },
    };
  }

  sleep(delayMs: number): Promise<void> {
    return new Promise((resolve) => this.clock.setTimer(delayMs, resolve));
  }

  /**
   * Pauses the thread, and resolves when it resumes.
   *
   * @param timersFirst - Whether the overdue timers or the results run first. An event loop can resume in either phase.
   */
  async pause(forMs: number, timersFirst: boolean): Promise<void> {
    if (this.#held !== null) return;
    const held: Held[] = [];
    this.#held = held;
    await new Promise<void>((resolve) => this.#base.setTimer(forMs, resolve));
    held.sort((a, b) => Number(b.isTimer === timersFirst) - Number(a.isTimer === timersFirst));
    // Callbacks that arrive meanwhile join the end of the queue. Each runs in a turn of its own.
    for (const { callback } of held) {
      await new Promise<void>((resolve) => this.#base.endOfTurn(resolve));
      if (this.#held !== held) return;
      callback();
    }
    if (this.#held === held) this.#held = null;
  }

  /** Stops the thread for good, as a crash does. */
  kill(): void {
    this.#held = [];
    for (const timer of this.#timers) this.clock.clearTimer(timer);
    for (const subscription of this.#subscriptions) subscription.close();
  }

  /** Returns this thread's view of a node or client. It marks each command with the true time. */
  connect(cluster: CoordinationCluster, trueNowMs: () => number): CoordinationCluster {
    return {
      get clusterId() {
        return cluster.clusterId;
      },
      propose: (coordination, options) => {
        const command: SentCommand = { coordination, sentAtMs: trueNowMs() };
        return this.#deliver(cluster.propose(command as never, withTimeout(options)));
      },
      read: (query, options) => this.#deliver(cluster.read(query, withTimeout(options))),
      subscribe: <Event>(...given: Parameters<CoordinationCluster['subscribe']>) => {
        const inner = cluster.subscribe<Event>(...given);
        this.#subscriptions.push(inner);
        let returned = inner.cursor;
        let isHeldBack = false;
        let lag = this.nextLag;
        this.nextLag = null;
        const subscription = {
          /** Must not pass an event that a pause holds back. */
          get cursor() {
            return isHeldBack ? returned : inner.cursor;
          },
          ready: () => this.#deliver(inner.ready()),
          next: () => {
            returned = inner.cursor;
            const next = inner.next().finally(async () => {
              isHeldBack = true;
              if (lag === null) return;
              const { ms, isCompacted } = lag;
              lag = null;
              await this.sleep(ms);
              if (isCompacted) throw new Compacted(returned?.sequence ?? 0, inner.cursor?.sequence ?? 0);
            });
            return this.#deliver(next).finally(() => {
              isHeldBack = false;
            });
          },
          return: () => inner.return?.(),
          [Symbol.asyncIterator]: () => subscription,
        };
        return subscription as unknown as Subscription<Event>;
      },
    };
  }

  #deliver<Value>(promise: Promise<Value>): Promise<Value> {
    return promise.finally(() => new Promise<void>((resolve) => this.#run(false, resolve)));
  }

  #run(isTimer: boolean, callback: () => void): void {
    if (this.#held === null) callback();
    else this.#held.push({ isTimer, callback });
  }
}
