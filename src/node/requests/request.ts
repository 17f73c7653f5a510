import type { TimerHandle } from '../../doors/clock.ts';
import { type KontikiError, OutcomeUnknown, ProposalDropped } from '../errors.ts';
import type { Place } from '../row.ts';
import { type SignalWatcher, SignalWatchers, signalMistake } from './abort-signal.ts';
import type { Timed, Timers } from './common-timer.ts';

export interface RequestOptions {
  /** Gives up waiting; milliseconds. Default: the node's `requestTimeoutMs`. */
  readonly timeoutMs?: number | undefined;
  /** Gives up waiting when aborted. */
  readonly signal?: AbortSignal | undefined;
}

export interface ProposeOptions extends RequestOptions {
  /**
   * true: if another replica leads, the command is handed to it, and the call resolves with what this replica's own state
   * machine returned for it. false: then it is refused with NotLeader. Default: the node's `forwardProposals`.
   */
  readonly forward?: boolean | undefined;
  /**
   * While no leader is known: `fail` at once with NotLeader, or `wait`, up to the timeout, for one to be known. It is
   * then proposed if this replica leads, and if another does, handed on or refused with its address, as `forward` says.
   * Default: `fail`; `wait` where commands are handed on.
   */
  readonly whenNoLeader?: 'fail' | 'wait' | undefined;
}

/** Field by field: for `{ ...options, timeoutMs }` V8 makes a new kind of object each time, which slows whoever reads it. */
export function withTimeout(
  { signal, forward, whenNoLeader }: ProposeOptions,
  timeoutMs: number,
): ProposeOptions & { readonly timeoutMs: number } {
  return { timeoutMs, signal, forward, whenNoLeader };
}

export type RequestLimits = RequestOptions & { readonly timeoutMs: number };

/** Whoever made a request. It hears of its end once, and at once. */
export interface RequestOwner<T> {
  /** Makes the error for a request whose time is up, or that was aborted. */
  giveUp(inLog: boolean, why: string, cause: unknown): KontikiError;
  onSucceeded(value: T): void;
  onFailed(error: unknown): void;
}

/**
 * One call: settles once, whichever of result, timeout, abort and failure comes first.
 *
 * It tells objects, and makes no functions or promises. What a request is made of has left the processor's cache by the time its
 * answer comes, so it costs by its bytes.
 */
export class Request<T> implements Timed, SignalWatcher {
  /** False for as long as it is certain that no log has it. */
  inLog = false;
  /** null once settled: who gave up may stay filed for long, and must not keep what the call was made of. */
  #owner: RequestOwner<T> | null;
  readonly #timers: Timers;
  readonly #timeoutMs: number;
  readonly #timer: TimerHandle;
  readonly #watchers: SignalWatchers | null;
  readonly #watch: Place<SignalWatcher> | undefined;

  constructor(timers: Timers, { timeoutMs, signal }: RequestLimits, owner: RequestOwner<T>) {
    this.#owner = owner;
    this.#timers = timers;
    this.#timeoutMs = timeoutMs;
    this.#timer = timers.setTimer(timeoutMs, this);
    this.#watchers = signal ? SignalWatchers.of(signal) : null;
    this.#watch = this.#watchers?.add(this);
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
    this.fail(this.#owner?.giveUp(this.inLog, `not finished within ${this.#timeoutMs} ms`, undefined));
  }

  onAborted(reason: unknown): void {
    this.fail(this.#owner?.giveUp(this.inLog, 'aborted by the caller', reason));
  }

  /** @returns who is to be told; null: it was settled before. */
  #settle(): RequestOwner<T> | null {
    const owner = this.#owner;
    if (owner === null) return null;
    this.#owner = null;
    this.#timers.clearTimer(this.#timer);
    if (this.#watch !== undefined) this.#watchers?.delete(this.#watch);
    return owner;
  }
}

/** Why a request is not even begun: its options make no sense, or nobody waits any more. */
export function refusalOf({ timeoutMs, signal }: RequestOptions, giveUp: GiveUp): Error | null {
  if (timeoutMs !== undefined && !(Number.isFinite(timeoutMs) && timeoutMs > 0)) {
    return new RangeError(
      `timeoutMs: expected a positive number of milliseconds, found ${String(timeoutMs)}`,
    );
  }
  const mistake = signalMistake(signal);
  if (mistake !== null) return mistake;
  return signal?.aborted === true ? giveUp(false, 'aborted by the caller', signal.reason) : null;
}

/** Makes the error of a request that is given up, by whether its entry is in the log. */
export type GiveUp = (inLog: boolean, why: string, cause: unknown) => KontikiError;

export const giveUpProposal: GiveUp = (inLog, why, cause) =>
  inLog
    ? new OutcomeUnknown(`the command may or may not be applied: ${why}`, { cause })
    : new ProposalDropped(`the command was not proposed: ${why}`, { cause });
