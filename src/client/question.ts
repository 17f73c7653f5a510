import type { ClientRequest } from '../node/clients/client-request.ts';
import { type KontikiError, OutcomeUnknown, ReadFailed } from '../node/errors.ts';
import type { RequestLimits } from '../node/requests/request.ts';
import { type Carrier, type Delivered, Errand } from './errand.ts';

export interface Asking<Answer> {
  readonly carrier: Carrier;
  answerOf(outcome: Delivered): Answer;
  onEnded(): void;
}

/**
 * A client call that does not change the state machine: a read, or opening or closing a session. It never
 * fails with `OutcomeUnknown`; a lost attempt is reported as `ReadFailed`.
 */
export class Question<Answer> extends Errand<Answer> {
  readonly #asking: Asking<Answer>;
  readonly #what: ClientRequest;

  constructor(asking: Asking<Answer>, clientRequest: ClientRequest, limits: RequestLimits) {
    super(asking.carrier, limits, asking.onEnded);
    this.#asking = asking;
    this.#what = clientRequest;
  }

  what(): ClientRequest {
    return this.#what;
  }

  end(error: KontikiError): void {
    this.request.fail(
      error instanceof OutcomeUnknown ? this.errorOfGivingUp(true, error.message, error) : error,
    );
  }

  protected onDelivered(outcome: Delivered): void {
    this.request.succeed(this.#asking.answerOf(outcome));
  }

  protected errorOfGivingUp(isSent: boolean, why: string, cause: unknown): KontikiError {
    const summary =
      isSent || this.isDoubtful ? 'no answer was received' : 'no replica could serve the request';
    return new ReadFailed(`${summary}: ${why}`, { cause });
  }
}
