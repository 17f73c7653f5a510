import type { TimerHandle } from '../../platform/clock.ts';
import { onAbort } from '../../platform/on-abort.ts';
import type { RequestId } from '../../raft/identity.ts';
import type { InterruptionReason, ReasonOptions, RequestFailureReason } from '../error-reasons.ts';
import { type KontikiError, OutcomeUnknown, ProposalDropped } from '../errors.ts';
import { validateSignal } from './abort-signal.ts';
import type { PriorityOptions } from './priority.ts';
import type { Timers, TimerTarget } from './shared-timer.ts';

/** The timeout and abort signal of one call. */
export interface RequestOptions {
  /**
   * How long to wait, in milliseconds; a positive, finite number. Default: the `requestTimeoutMs` option of
   * the node or client, or 60,000 for membership changes.
   */
  readonly timeoutMs?: number | undefined;
  /** Stops waiting when the signal is aborted. An operation that has already started is not undone. */
  readonly signal?: AbortSignal | undefined;
}

/** The options of `propose`. */
export interface ProposeOptions extends RequestOptions, PriorityOptions {
  /**
   * Decides what happens if another replica is the leader. If true, the command is forwarded to the leader,
   * and the call resolves with the result from this replica's own state machine. If false, the call fails
   * with `NotLeader`. Default: the node's `forwardProposals`.
   */
  readonly forward?: boolean | undefined;
  /**
   * Decides what happens while no leader is known: `fail` immediately with `NotLeader`, or `wait` for a
   * leader until the timeout. After waiting, the command is proposed if this replica is the leader; otherwise
   * it is forwarded or refused, according to `forward`. Default: `wait` if forwarding is enabled, otherwise
   * `fail`.
   */
  readonly whenNoLeader?: 'fail' | 'wait' | undefined;
}

/**
 * Copies the options with the given timeout. The fields are listed explicitly, because `{ ...options,
 * timeoutMs }` makes V8 create a new hidden class each time, which slows down the code that reads the object.
 */
export function withTimeout(
  { signal, forward, whenNoLeader, priority }: ProposeOptions,
  timeoutMs: number,
): ProposeOptions & { readonly timeoutMs: number } {
  return { timeoutMs, signal, forward, whenNoLeader, priority };
}

export type RequestLimits = RequestOptions & { readonly timeoutMs: number };

/** The creator of a request. It is notified exactly once, synchronously, when the request settles. */
export interface RequestOwner<T> {
  /** Creates the error for a request that timed out or was aborted. */
  giveUp(inLog: boolean, why: string, interruption: Interruption): KontikiError;
  onSucceeded(value: T): void;
  onFailed(error: unknown): void;
}

/**
 * One pending call. It settles once, on the first of a result, a failure, a timeout or an abort.
 *
 * To stay small, it notifies an owner object instead of allocating closures or promises; only a signal needs
 * a listener. Size matters because a request has left the CPU cache by the time its result arrives, and must be loaded from memory again.
 */
export class Request<T> implements TimerTarget {
  /**
   * True once the request may have been appended to some replica's Raft log. While false, the request has
   * certainly had no effect.
   */
  inLog = false;
  /**
   * The object to notify of the outcome, set to null once the request has settled. A request that timed out
   * or was aborted can stay referenced for a long time, and must not keep the call's data alive.
   */
  #owner: RequestOwner<T> | null;
  readonly #timers: Timers;
  readonly #timeoutMs: number;
  readonly #timer: TimerHandle;
  readonly #stopListening: (() => void) | null;

  constructor(timers: Timers, { timeoutMs, signal }: RequestLimits, owner: RequestOwner<T>) {
    this.#owner = owner;
    this.#timers = timers;
    this.#timeoutMs = timeoutMs;
    this.#timer = timers.setTimer(timeoutMs, this);
    this.#stopListening = signal ? onAbort(signal, this.onAborted.bind(this)) : null;
  }

  get settled(): boolean {
    return this.#owner === null;
  }

  succeed(value: T): void {
    this.#settle()?.onSucceeded(value);
  }

  fail(error: unknown): void {
    this.#settle()?.onFailed(error);
  }

  onDue(): void {
    this.fail(
      this.#owner?.giveUp(this.inLog, `not finished within ${this.#timeoutMs} ms`, {
        reason: 'timed-out',
        cause: undefined,
      }),
    );
  }

  onAborted(reason: unknown): void {
    this.fail(this.#owner?.giveUp(this.inLog, 'aborted by the caller', { reason: 'aborted', cause: reason }));
  }

  /**
   * Marks the request as settled.
   *
   * @returns the object to notify of the outcome, or null if the request had already settled.
   */
  #settle(): RequestOwner<T> | null {
    const owner = this.#owner;
    if (owner === null) return null;
    this.#owner = null;
    this.#timers.clearTimer(this.#timer);
    this.#stopListening?.();
    return owner;
  }
}

/**
 * Returns the error that prevents a request from starting, because its options are invalid or its signal is
 * already aborted. Returns null otherwise.
 */
export function refusalOf({ timeoutMs, signal }: RequestOptions, giveUp: GiveUp): Error | null {
  if (timeoutMs !== undefined && !(Number.isFinite(timeoutMs) && timeoutMs > 0)) {
    return new RangeError(
      `timeoutMs: expected a positive number of milliseconds, found ${String(timeoutMs)}`,
    );
  }
  const problem = validateSignal(signal);
  if (problem !== null) return problem;
  return signal?.aborted === true
    ? giveUp(false, 'aborted by the caller', { reason: 'aborted', cause: signal.reason })
    : null;
}

/**
 * Creates the error for a request that timed out or was aborted. `inLog` is true if the request may have
 * reached a log.
 */
export type GiveUp = (inLog: boolean, why: string, interruption: Interruption) => KontikiError;

/** Why a request gave up, as options for its error. For an abort, `cause` is the signal's reason. */
export interface Interruption {
  readonly reason: InterruptionReason;
  readonly cause: unknown;
}

export const giveUpProposal = (
  inLog: boolean,
  why: string,
  options: ReasonOptions<RequestFailureReason>,
): KontikiError =>
  inLog
    ? new OutcomeUnknown(`the command may or may not be applied: ${why}`, options)
    : new ProposalDropped(`the command was not proposed: ${why}`, options);

export function sameRequest(a: RequestId, b: RequestId): boolean {
  return a.boot === b.boot && a.sequence === b.sequence;
}
