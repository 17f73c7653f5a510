import { AdminFailed } from '../../common/admin/errors.ts';
import type { ListNode } from '../../common/collections/linked-list.ts';
import type { KontikiError } from '../../common/errors.ts';
import { type SignalWatcher, SignalWatchers } from '../../common/requests/abort-signal.ts';
import type { RequestLimits } from '../../common/requests/request.ts';
import type { Clock, TimerHandle } from '../../platform/clock.ts';

/**
 * The lifetime of one admin call, over all its attempts. The scope ends at the timeout, when the caller's signal is
 * aborted, when the client closes, or when the call is finished. Everything that the call waits for ends with it.
 */
export class CallScope {
  /** Why the scope has ended, or null while it is open. */
  failure: KontikiError | null = null;
  readonly #clock: Clock;
  #deadline: number;
  #timeoutMs: number;
  #isDoubled = false;
  #timer: TimerHandle | null = null;
  readonly #watchers: SignalWatchers | null;
  #watcher: ListNode<SignalWatcher> | undefined;
  readonly #listeners = new Set<() => void>();

  constructor(clock: Clock, { timeoutMs, signal }: RequestLimits) {
    this.#clock = clock;
    this.#timeoutMs = timeoutMs;
    this.#deadline = clock.now() + timeoutMs;
    this.restoreTimeout();
    this.#watchers = signal ? SignalWatchers.of(signal) : null;
    this.#watcher = this.#watchers?.add({
      onAborted: (cause) => {
        this.#watcher = undefined;
        this.end(new AdminFailed('aborted by the caller', { reason: 'aborted', cause }));
      },
    });
  }

  /** The timeout to send to a replica. It is a little shorter, so that the replica's more precise error arrives first. */
  get replicaTimeoutMs(): number {
    const remainingMs = Math.min(this.#deadline - this.#clock.now(), Number.MAX_SAFE_INTEGER);
    return Math.max(1, Math.floor(remainingMs - Math.min(remainingMs / 10, 500)));
  }

  /** @param doubles - Whether the timeout is twice as long if it is restored. */
  liftTimeout(doubles = false): void {
    if (doubles && !this.#isDoubled) {
      this.#isDoubled = true;
      this.#deadline += this.#timeoutMs;
      this.#timeoutMs *= 2;
    }
    if (this.#timer !== null) this.#clock.clearTimer(this.#timer);
    this.#timer = null;
  }

  /** Makes the original deadline apply again after `liftTimeout`. */
  restoreTimeout(): void {
    if (this.failure !== null) return;
    this.#timer ??= this.#clock.setTimer(Math.max(1, this.#deadline - this.#clock.now()), () =>
      this.end(new AdminFailed(`not finished within ${this.#timeoutMs} ms`, { reason: 'timed-out' })),
    );
  }

  /** Calls `listener` when the open scope ends. Returns a function that removes the listener. */
  onEnd(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  /** Waits for `ms` milliseconds, or until the scope ends. */
  sleep(ms: number): Promise<void> {
    if (this.failure !== null) return Promise.resolve();
    return new Promise((resolve) => {
      const wake = (): void => {
        this.#clock.clearTimer(timer);
        remove();
        resolve();
      };
      const timer = this.#clock.setTimer(ms, wake);
      const remove = this.onEnd(wake);
    });
  }

  end(failure: KontikiError = FINISHED): void {
    if (this.failure !== null) return;
    this.failure = failure;
    this.liftTimeout();
    if (this.#watcher !== undefined) this.#watchers?.delete(this.#watcher);
    for (const listener of [...this.#listeners]) listener();
    this.#listeners.clear();
  }
}

const FINISHED = new AdminFailed('the call has ended', { reason: 'aborted' });
