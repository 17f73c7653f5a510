import { AdminFailed } from '../../common/admin/errors.ts';
import type { KontikiError } from '../../common/errors.ts';
import type { RequestLimits } from '../../common/requests/request.ts';
import type { Clock } from '../../platform/clock.ts';
import { onAbort } from '../../platform/on-abort.ts';
import { sleep, Timer } from '../../platform/timer.ts';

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
  readonly #timer: Timer;
  readonly #stopListening: () => void;
  readonly #ended = new AbortController();

  constructor(clock: Clock, { timeoutMs, signal }: RequestLimits) {
    this.#clock = clock;
    this.#timer = new Timer(clock);
    this.#timeoutMs = timeoutMs;
    this.#deadline = clock.now() + timeoutMs;
    this.restoreTimeout();
    this.#stopListening = onAbort(signal, (cause) =>
      this.end(new AdminFailed('aborted by the caller', { reason: 'aborted', cause })),
    );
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
    this.#timer.stop();
  }

  /** Moves the deadline, if less than `remainingMs` is left. */
  extend(remainingMs: number): void {
    const gainMs = Math.ceil(this.#clock.now() + remainingMs - this.#deadline);
    if (gainMs <= 0) return;
    this.#deadline += gainMs;
    this.#timeoutMs += gainMs;
    if (!this.#timer.isRunning) return;
    this.#timer.stop();
    this.restoreTimeout();
  }

  /** Makes the original deadline apply again after `liftTimeout`. */
  restoreTimeout(): void {
    if (this.failure !== null) return;
    this.#timer.startIfIdle(Math.max(1, this.#deadline - this.#clock.now()), () =>
      this.end(new AdminFailed(`not finished within ${this.#timeoutMs} ms`, { reason: 'timed-out' })),
    );
  }

  /** Calls `listener` when the open scope ends. Returns a function that removes the listener. */
  onEnd(listener: () => void): () => void {
    return onAbort(this.#ended.signal, () => listener());
  }

  /** Waits for `ms` milliseconds, or until the scope ends. */
  sleep(ms: number): Promise<void> {
    return sleep(this.#clock, ms, this.#ended.signal);
  }

  end(failure: KontikiError = FINISHED): void {
    if (this.failure !== null) return;
    this.failure = failure;
    this.liftTimeout();
    this.#stopListening();
    this.#ended.abort(failure);
  }
}

const FINISHED = new AdminFailed('the call has ended', { reason: 'aborted' });
