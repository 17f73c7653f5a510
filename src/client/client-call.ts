import type { RequestOutcome } from '../common/client-protocol/client-answer.ts';
import { errorOf } from '../common/client-protocol/client-failure.ts';
import type { ClientRequest } from '../common/client-protocol/client-request.ts';
import {
  Closed,
  type KontikiError,
  NotLeader,
  OutcomeUnknown,
  Overloaded,
  ReadFailed,
} from '../common/errors.ts';
import { AwaitingCaller } from '../common/requests/caller.ts';
import type { PriorityOptions } from '../common/requests/priority.ts';
import { Request, type RequestLimits, type RequestOwner } from '../common/requests/request.ts';
import type { ClusterPin, PinOptions } from './cluster-identity.ts';
import type { DispatchedCall, Dispatcher, FailureOptions } from './dispatcher.ts';
import type { Outcome, ReplicaLink } from './replica-link.ts';

/** Any outcome that a replica can report for a request, except a failure. */
export type DeliveredOutcome = Exclude<RequestOutcome, { readonly kind: 'failed' }>;

export type CallLimits = RequestLimits & PinOptions & PriorityOptions;

/**
 * One client call, retried until an attempt gives a final result or the call times out. Use it only for
 * idempotent operations. All attempts share one promise and one timer, because those are the most expensive
 * parts of a call.
 */
export abstract class ClientCall<Value> implements DispatchedCall, RequestOwner<Value> {
  /**
   * The call's timeout and settlement state. On a client, which has no log, `request.inLog` is reused to mean
   * that an attempt has been sent and not yet answered.
   */
  readonly request: Request<Value>;
  readonly timeoutMs: number;
  readonly begunAt: number;
  readonly pin: ClusterPin | undefined;
  readonly isHighPriority: boolean;
  link: ReplicaLink | null = null;
  timesBehind = 0;
  /**
   * True if some attempt of this call failed in a way that leaves open whether the cluster executed it, for
   * example because its answer was lost.
   */
  protected outcomeUnknown = false;
  readonly #dispatcher: Dispatcher;
  readonly #caller = new AwaitingCaller<Value>();
  readonly #onEnded: () => void;
  #failures = 0;
  #lastFailure: KontikiError | null = null;
  /** The replicas that have refused this call for a condition that the others may not have. */
  #refusedBy: Set<ReplicaLink> | null = null;

  constructor(dispatcher: Dispatcher, limits: CallLimits, onEnded: () => void) {
    this.#dispatcher = dispatcher;
    this.timeoutMs = limits.timeoutMs;
    this.begunAt = dispatcher.clock.now();
    this.pin = limits.pin;
    this.isHighPriority = limits.priority === 'high';
    this.#onEnded = onEnded;
    this.request = new Request<Value>(dispatcher.timers, limits, this);
  }

  get promise(): Promise<Value> {
    return this.#caller.promise;
  }

  /** Returns the request to send in the next attempt, or null if there is to be no attempt now. */
  abstract nextRequest(): ClientRequest | null;

  /** Fails the call with this error, without further attempts. */
  abstract end(error: KontikiError): void;

  onOutcome(outcome: Outcome): void {
    if (this.request.settled) return;
    this.request.inLog = false;
    try {
      if (outcome.kind === 'lost')
        this.#onAttemptFailed(new OutcomeUnknown(outcome.why, { reason: 'connection-lost' }));
      else if (outcome.kind === 'failed') this.#onAttemptFailed(errorOf(outcome.failure));
      else {
        // The client closes its connections to a cluster when it leaves it, so the answer is from the current one.
        if (this.pin !== undefined && outcome.kind !== 'refused')
          this.pin.clusterId ??= this.#dispatcher.cluster.clusterId;
        this.onDelivered(outcome);
      }
    } catch (error) {
      this.request.fail(error);
    }
  }

  giveUp(isSent: boolean, why: string, options: FailureOptions): KontikiError {
    return this.unfinishedError(
      isSent,
      isSent ? `${why}${this.#lastFailureText()}` : `${why}; ${this.whyWaiting()}`,
      options,
    );
  }

  abandon(why: string, options: FailureOptions): void {
    this.request.fail(this.unfinishedError(false, why, options));
  }

  onSucceeded(value: Value): void {
    this.#release();
    this.#caller.resolve(value);
  }

  onFailed(error: unknown): void {
    this.#release();
    this.#caller.reject(error);
    this.#dispatcher.onCallFailed(this, error);
  }

  /** Handles a replica's answer. If this method throws, the call rejects with that error. */
  protected abstract onDelivered(outcome: DeliveredOutcome): void;

  /** Creates the error for a call that ends without a final answer, for example because it timed out. */
  protected abstract unfinishedError(isSent: boolean, why: string, options: FailureOptions): KontikiError;

  protected onSettled(): void {}

  /** Called once for each failed attempt, unless the client is closing. */
  protected mayRetry(error: KontikiError): boolean {
    return isRetryable(error, this.outcomeUnknown);
  }

  /**
   * Explains why the call is still waiting to be sent. The text is added to the error if the call times out
   * or is aborted.
   */
  protected whyWaiting(): string {
    return `${this.#dispatcher.cluster.whyNoLeader}${this.#lastFailureText()}`;
  }

  #lastFailureText(): string {
    return this.#lastFailure === null ? '' : `; the last attempt failed: ${this.#lastFailure.message}`;
  }

  #release(): void {
    this.#dispatcher.remove(this);
    this.onSettled();
    this.#onEnded();
  }

  #onAttemptFailed(error: KontikiError): void {
    this.outcomeUnknown ||= !error.outcomeKnown;
    this.#lastFailure = error;
    this.#failures += 1;
    if (isBehind(error)) this.timesBehind += 1;
    const hasOtherRoute = concernsReplica(error) && this.#passOverReplica();
    if (this.#dispatcher.isClosing || !(this.mayRetry(error) || hasOtherRoute)) this.end(error);
    else this.#dispatcher.retry(this, this.#failures);
  }

  /**
   * Leaves the follower that has refused the latest attempt, and returns whether the route now leads to a replica that has
   * not. Each replica is asked once, so a refusal that all of them share reaches the caller at once.
   */
  #passOverReplica(): boolean {
    const { cluster } = this.#dispatcher;
    this.#refusedBy ??= new Set();
    if (this.link === null || this.#refusedBy.has(this.link)) return false;
    this.#refusedBy.add(this.link);
    cluster.passOverFollower(this.link);
    return cluster.routeToLeader !== null && !this.#refusedBy.has(cluster.routeToLeader);
  }
}

/**
 * Returns whether to retry a call after this error. `Overloaded` is normally passed to the caller, which can
 * back off. It is retried only if an earlier attempt may have taken effect, because only a retry can tell the
 * caller whether it did.
 */
function isRetryable(error: KontikiError, outcomeUnknown: boolean): boolean {
  if (error instanceof Overloaded) return outcomeUnknown;
  return (
    error instanceof NotLeader ||
    error instanceof Closed ||
    error instanceof OutcomeUnknown ||
    isBehind(error)
  );
}

function concernsReplica(error: KontikiError): boolean {
  return 'reason' in error && (error.reason === 'disk-nearly-full' || error.reason === 'isolated');
}

function isBehind(error: KontikiError): boolean {
  return error instanceof ReadFailed && error.reason === 'behind';
}
