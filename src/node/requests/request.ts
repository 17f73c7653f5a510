import type { TimerHandle } from '../../doors/clock.ts';
import { type KontikiError, OutcomeUnknown, ProposalDropped } from '../errors.ts';
import { onAborted, signalMistake } from './abort-signal.ts';
import type { Timers } from './common-timer.ts';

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

/** One caller: settles once, whichever of result, timeout, abort and failure comes first. */
export class Request<T> {
  readonly promise: Promise<T>;
  /** False for as long as it is certain that no log has it. */
  inLog = false;
  settled = false;
  readonly #timers: Timers;
  readonly #timer: TimerHandle;
  readonly #forgetSignal: (() => void) | undefined;
  readonly #onSettled: (failure: { readonly error: unknown } | null) => void;
  #resolve: (value: T) => void = notYet;
  #reject: (error: unknown) => void = notYet;

  constructor(
    timers: Timers,
    { timeoutMs, signal }: { readonly timeoutMs: number; readonly signal?: AbortSignal | undefined },
    giveUp: GiveUp,
    onSettled: (failure: { readonly error: unknown } | null) => void,
  ) {
    this.promise = new Promise<T>((resolve, reject) => {
      this.#resolve = resolve;
      this.#reject = reject;
    });
    this.#timers = timers;
    this.#timer = timers.setTimer(timeoutMs, () =>
      this.fail(giveUp(this.inLog, `not finished within ${timeoutMs} ms`, undefined)),
    );
    this.#forgetSignal =
      signal &&
      onAborted(signal, () => this.fail(giveUp(this.inLog, 'aborted by the caller', signal.reason)));
    this.#onSettled = onSettled;
  }

  /** @param refusal - null unless the value says that it was refused: then that is why, where failures are counted. */
  succeed(value: T, refusal: Error | null = null): void {
    if (this.#finish(refusal === null ? null : { error: refusal })) this.#resolve(value);
  }

  fail(error: unknown): void {
    if (this.#finish({ error })) this.#reject(error);
  }

  #finish(failure: { readonly error: unknown } | null): boolean {
    if (this.settled) return false;
    this.settled = true;
    this.#timers.clearTimer(this.#timer);
    this.#forgetSignal?.();
    this.#onSettled(failure);
    return true;
  }
}

const notYet = (): void => {};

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
