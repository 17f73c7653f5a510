import type { ClientRequest } from '../common/client-protocol/client-request.ts';
import { type KontikiError, OutcomeUnknown, ReadFailed } from '../common/errors.ts';
import { type CallLimits, ClientCall, type DeliveredOutcome } from './client-call.ts';
import type { Dispatcher, FailureOptions } from './dispatcher.ts';
import type { ReplicaLink } from './replica-link.ts';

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
  /** The connection and the request id of the latest attempt. */
  #link: ReplicaLink | null = null;
  #id = 0;

  constructor(context: ReadCallContext<Answer>, clientRequest: ClientRequest, limits: CallLimits) {
    super(context.dispatcher, limits, context.onEnded);
    this.#context = context;
    this.#clientRequest = clientRequest;
  }

  nextRequest(): ClientRequest {
    return this.#clientRequest;
  }

  onSent(link: ReplicaLink, id: number): void {
    this.#link = link;
    this.#id = id;
  }

  /** Reports an abort to the replica, which notices a timeout by itself. */
  override giveUp(isSent: boolean, why: string, options: FailureOptions): KontikiError {
    if (options.reason === 'aborted') this.#link?.cancel(this.#id);
    return super.giveUp(isSent, why, options);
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

  protected onDelivered(outcome: DeliveredOutcome): void {
    this.request.succeed(this.#context.answerOf(outcome));
  }

  protected unfinishedError(isSent: boolean, why: string, options: FailureOptions): KontikiError {
    const summary =
      isSent || this.outcomeUnknown ? 'no answer was received' : 'no replica could serve the request';
    const isBehind = options.reason === 'timed-out' && this.timesBehind > 0;
    return new ReadFailed(`${summary}: ${why}`, isBehind ? { reason: 'behind' } : options);
  }
}
