import type { ClientRequest } from '../common/client-protocol/client-request.ts';
import { type KontikiError, OutcomeUnknown, Overloaded, ReadFailed } from '../common/errors.ts';
import { type CallLimits, ClientCall, type DeliveredOutcome } from './client-call.ts';
import type { Dispatcher, FailureOptions } from './dispatcher.ts';
import type { ReplicaLink } from './replica-link.ts';
import { isUnknownQuery, UnknownQuery } from './unknown-query.ts';

export interface ReadCallContext<Answer> {
  readonly dispatcher: Dispatcher;
  answerOf(outcome: DeliveredOutcome): Answer;
  onEnded(): void;
}

/**
 * A client call that does not change the state machine: a read, or opening or closing a session. Repeating
 * such a call is harmless, so it never fails with `OutcomeUnknown`; a missing answer is reported as
 * `ReadFailed`.
 */
export class ReadCall<Answer> extends ClientCall<Answer> {
  readonly #context: ReadCallContext<Answer>;
  readonly #clientRequest: ClientRequest;
  /** The request id of the latest attempt. */
  #id = 0;
  #unknownQuery: UnknownQuery | null = null;
  /** Whether the caller or a replica has said that the query may be long. */
  isDeclaredLong = false;
  isLong = false;
  mayReadNearby: boolean;

  constructor(context: ReadCallContext<Answer>, clientRequest: ClientRequest, limits: CallLimits) {
    super(context.dispatcher, limits, context.onEnded);
    this.#context = context;
    this.#clientRequest = clientRequest;
    this.mayReadNearby =
      clientRequest.kind === 'read' && (clientRequest.consistency ?? 'linearizable') === 'linearizable';
  }

  nextRequest(): ClientRequest {
    return this.#clientRequest;
  }

  /**
   * A long query stays with its replica, so it goes only to one that has just shown that it is responsive. Any other
   * replica first gets a `short-read`, which it answers at once, and which fails over like every read.
   */
  adaptTo(link: ReplicaLink, request: ClientRequest): ClientRequest {
    this.isLong = false;
    if (request.kind !== 'read' || link.notice.longQueries === 'none') return request;
    this.isLong = (this.isDeclaredLong || link.notice.longQueries === 'all') && link.hasJustAnswered;
    return this.isLong ? request : { ...request, kind: 'short-read' };
  }

  onSent(_link: ReplicaLink, id: number): void {
    this.#id = id;
  }

  /** Reports an abort to the replica, which notices a timeout by itself. */
  override giveUp(isSent: boolean, why: string, options: FailureOptions): KontikiError {
    if (options.reason === 'aborted') this.link?.cancel(this.#id);
    const note =
      isSent && this.isLong
        ? `; the query may be long, so it is not resent while ${this.link?.id} may still be running it`
        : '';
    return super.giveUp(isSent, `${why}${note}`, options);
  }

  end(error: KontikiError): void {
    this.request.fail(
      error instanceof OutcomeUnknown
        ? new ReadFailed(`no answer was received: ${error.message}`, {
            reason: 'connection-lost',
            cause: error,
          })
        : error,
    );
  }

  /** Every retry goes to the leader, which may serve a read that a nearby follower has no room for. */
  protected override mayRetry(error: KontikiError): boolean {
    const wasNearby = this.mayReadNearby && this.link !== this.#context.dispatcher.cluster.routeToLeader;
    this.mayReadNearby = false;
    return (wasNearby && error instanceof Overloaded) || super.mayRetry(error);
  }

  protected onDelivered(outcome: DeliveredOutcome): void {
    if (outcome.kind === 'long') {
      this.isDeclaredLong = true;
      this.#context.dispatcher.dispatchAfterWait(this);
    } else if (outcome.kind !== 'answered' || !isUnknownQuery(outcome.payload) || !this.#askLeader())
      this.request.succeed(this.#context.answerOf(outcome));
  }

  /** Returns false if the refusal is final. The wait takes at most half of the timeout, so that the caller still gets the refusal. */
  #askLeader(): boolean {
    const { dispatcher } = this.#context;
    this.#unknownQuery ??= new UnknownQuery(dispatcher);
    const isLate = dispatcher.clock.now() - this.begunAt >= this.timeoutMs / 2;
    if (isLate || !this.#unknownQuery.shouldRetry(this.link)) return false;
    this.mayReadNearby = false;
    dispatcher.retry(this, this.#unknownQuery.retries);
    return true;
  }

  protected unfinishedError(isSent: boolean, why: string, options: FailureOptions): KontikiError {
    const summary =
      isSent || this.outcomeUnknown ? 'no answer was received' : 'no replica could serve the request';
    const isBehind = options.reason === 'timed-out' && this.timesBehind > 0;
    return new ReadFailed(`${summary}: ${why}`, isBehind ? { reason: 'behind' } : options);
  }
}
