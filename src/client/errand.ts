import type { RequestOutcome } from '../node/clients/client-answer.ts';
import { errorOf } from '../node/clients/client-failure.ts';
import type { ClientRequest } from '../node/clients/client-request.ts';
import { Closed, type KontikiError, NotLeader, OutcomeUnknown, Overloaded } from '../node/errors.ts';
import { AwaitingCaller } from '../node/requests/caller.ts';
import type { Timers } from '../node/requests/common-timer.ts';
import { Request, type RequestLimits, type RequestOwner } from '../node/requests/request.ts';
import type { Asker, Outcome } from './replica-link.ts';

/** Any outcome that a replica can report for a request, except a failure. */
export type Delivered = Exclude<RequestOutcome, { readonly kind: 'failed' }>;

/** The parts of a client call that the dispatcher uses. */
export interface Carried extends Asker {
  readonly request: Pick<Request<unknown>, 'settled' | 'inLog'>;
  readonly timeoutMs: number;
  readonly begunAt: number;
  what(): ClientRequest;
  end(error: KontikiError): void;
}

export interface Carrier {
  readonly timers: Timers;
  readonly whyNoLeader: string;
  /** True once the client is closing. Failed attempts are then not retried. */
  readonly isClosing: boolean;
  now(): number;
  carryAgain(errand: Carried, failures: number): void;
  /** Removes a settled call from the calls that are waiting for a replica. */
  forget(errand: Carried): void;
}

/**
 * One client call, retried until an attempt gives a final result or the call times out. Use it only for
 * idempotent operations. All attempts share one promise and one timer, because those are the most expensive
 * parts of a call.
 */
export abstract class Errand<Value> implements Carried, RequestOwner<Value> {
  /** The call's timeout and settlement state. Here `request.inLog` means that an attempt is in flight. */
  readonly request: Request<Value>;
  readonly timeoutMs: number;
  readonly begunAt: number;
  /** True if a failed attempt may nevertheless have taken effect. */
  protected isDoubtful = false;
  readonly #carrier: Carrier;
  readonly #caller = new AwaitingCaller<Value>();
  readonly #onEnded: () => void;
  #failures = 0;
  #lastFailure: KontikiError | null = null;

  constructor(carrier: Carrier, limits: RequestLimits, onEnded: () => void) {
    this.#carrier = carrier;
    this.timeoutMs = limits.timeoutMs;
    this.begunAt = carrier.now();
    this.#onEnded = onEnded;
    this.request = new Request<Value>(carrier.timers, limits, this);
  }

  get promise(): Promise<Value> {
    return this.#caller.promise;
  }

  /** Returns the request to send in the next attempt. */
  abstract what(): ClientRequest;

  /** Fails the call with this error, without further attempts. */
  abstract end(error: KontikiError): void;

  onOutcome(outcome: Outcome): void {
    if (this.request.settled) return;
    this.request.inLog = false;
    try {
      if (outcome.kind === 'lost') this.#onAttemptFailed(new OutcomeUnknown(outcome.why));
      else if (outcome.kind === 'failed') this.#onAttemptFailed(errorOf(outcome.failure));
      else this.onDelivered(outcome);
    } catch (error) {
      this.request.fail(error);
    }
  }

  giveUp(isSent: boolean, why: string, cause: unknown): KontikiError {
    return this.errorOfGivingUp(isSent, isSent ? why : `${why}; ${this.whatKeeps()}`, cause);
  }

  onSucceeded(value: Value): void {
    this.#leave();
    this.#caller.resolve(value);
  }

  onFailed(error: unknown): void {
    this.#leave();
    this.#caller.reject(error);
  }

  /** Handles a replica's answer. If this method throws, the call rejects with that error. */
  protected abstract onDelivered(outcome: Delivered): void;

  /** Creates the error for a call that timed out or was aborted. */
  protected abstract errorOfGivingUp(isSent: boolean, why: string, cause: unknown): KontikiError;

  protected onSettled(): void {}

  /** Explains why no attempt is in flight, for the timeout or abort error. */
  protected whatKeeps(): string {
    const { whyNoLeader } = this.#carrier;
    return this.#lastFailure === null
      ? whyNoLeader
      : `${whyNoLeader}; the last attempt failed: ${this.#lastFailure.message}`;
  }

  #leave(): void {
    this.#carrier.forget(this);
    this.onSettled();
    this.#onEnded();
  }

  #onAttemptFailed(error: KontikiError): void {
    this.isDoubtful ||= !error.outcomeKnown;
    this.#lastFailure = error;
    this.#failures += 1;
    if (this.#carrier.isClosing || !isPassing(error, this.isDoubtful)) this.end(error);
    else this.#carrier.carryAgain(this, this.#failures);
  }
}

/**
 * Returns whether to retry after this error. `Overloaded` is normally passed to the caller, which can back
 * off. It is retried only if an earlier attempt may have taken effect, because that outcome must be
 * determined.
 */
function isPassing(error: KontikiError, isDoubtful: boolean): boolean {
  if (error instanceof Overloaded) return isDoubtful;
  return error instanceof NotLeader || error instanceof Closed || error instanceof OutcomeUnknown;
}
