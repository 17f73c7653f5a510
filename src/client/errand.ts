import type { RequestOutcome } from '../node/clients/client-answer.ts';
import { errorOf } from '../node/clients/client-failure.ts';
import type { ClientRequest } from '../node/clients/client-request.ts';
import { Closed, type KontikiError, NotLeader, OutcomeUnknown, Overloaded } from '../node/errors.ts';
import { AwaitingCaller } from '../node/requests/caller.ts';
import type { Timers } from '../node/requests/common-timer.ts';
import { Request, type RequestLimits, type RequestOwner } from '../node/requests/request.ts';
import type { Asker, Outcome } from './replica-link.ts';

/** What a replica made of a request, unless it failed. */
export type Delivered = Exclude<RequestOutcome, { readonly kind: 'failed' }>;

/** An errand as its carrier sees it. */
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
  /** The client is being closed: nothing is tried again. */
  readonly isClosing: boolean;
  now(): number;
  carryAgain(errand: Carried, failures: number): void;
  /** Nobody waits for it any more. */
  forget(errand: Carried): void;
}

/**
 * One call of a client, through one attempt after another, until one settles the matter or time is up. Only for what does no
 * harm twice. It has one promise and one timer, however many attempts it takes: these cost more than all else of a call.
 */
export abstract class Errand<Value> implements Carried, RequestOwner<Value> {
  /** Its `inLog`: an attempt was sent, and has no outcome yet. */
  readonly request: Request<Value>;
  readonly timeoutMs: number;
  readonly begunAt: number;
  /** An attempt that has ended may have had an effect. */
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

  /** What the next attempt asks for. */
  abstract what(): ClientRequest;

  /** No attempt follows the one that ended so. */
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

  /** What it throws, the call rejects with. */
  protected abstract onDelivered(outcome: Delivered): void;

  /** The error of a call whose time is up, or that was aborted. */
  protected abstract errorOfGivingUp(isSent: boolean, why: string, cause: unknown): KontikiError;

  protected onSettled(): void {}

  /** Why no attempt is under way. */
  protected whatKeeps(): string {
    const { whyNoLeader } = this.#carrier;
    return this.#lastFailure === null
      ? whyNoLeader
      : `${whyNoLeader}; the last attempt ended so: ${this.#lastFailure.message}`;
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

/** A caller can wait while there is too much to do; but what may have been done already has to be found out. */
function isPassing(error: KontikiError, isDoubtful: boolean): boolean {
  if (error instanceof Overloaded) return isDoubtful;
  return error instanceof NotLeader || error instanceof Closed || error instanceof OutcomeUnknown;
}
