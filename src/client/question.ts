import type { ClientRequest } from '../node/clients/client-request.ts';
import { type KontikiError, OutcomeUnknown, ReadFailed } from '../node/errors.ts';
import type { RequestLimits } from '../node/requests/request.ts';
import { type Carrier, type Delivered, Errand } from './errand.ts';

export interface Asking<Answer> {
  readonly carrier: Carrier;
  answerOf(outcome: Delivered): Answer;
  onEnded(): void;
}

/** A call that leaves the state machine as it is. Whatever became of its attempts, it has no outcome that could be unknown. */
export class Question<Answer> extends Errand<Answer> {
  readonly #asking: Asking<Answer>;
  readonly #what: ClientRequest;

  constructor(asking: Asking<Answer>, what: ClientRequest, limits: RequestLimits) {
    super(asking.carrier, limits, asking.onEnded);
    this.#asking = asking;
    this.#what = what;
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
    const what = isSent || this.isDoubtful ? 'no answer' : 'nobody could be asked';
    return new ReadFailed(`${what}: ${why}`, { cause });
  }
}
