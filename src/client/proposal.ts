import type { ClientRequest } from '../common/client-protocol/client-request.ts';
import { type KontikiError, OutcomeUnknown, ProposalDropped, SessionExpired } from '../common/errors.ts';
import type { RequestLimits } from '../common/requests/request.ts';
import { decodeRefusal } from '../common/sessions/kept-refusal.ts';
import { refusalError } from '../common/sessions/session-outcome.ts';
import { type CallDispatcher, ClientCall, type DeliveredOutcome } from './client-call.ts';
import type { SessionWindow } from './session-window.ts';

/** The session manager as seen by a proposal. It assigns each command a sequence number in a session. */
export interface ProposalContext<Result> {
  readonly dispatcher: CallDispatcher;
  decode(result: Uint8Array): Result;
  /** Assigns the proposal a sequence number, now or once the window has space, and then dispatches it. */
  assignSequence(proposal: Proposal<Result>): void;
  whyNoSequence(): string;
  /** Called when the cluster reports that it no longer knows the session. */
  onSessionGone(session: SessionWindow): void;
  /** Called when a proposal has settled, and so neither holds nor awaits a sequence number. */
  onReleased(proposal: Proposal<Result>): void;
  onEnded(): void;
}

/**
 * One command of a client. Every attempt sends the same bytes with the same session and sequence number, so
 * the command is applied at most once (dissertation 6.3). It moves to a new session only if every attempt in
 * the old one is known to have had no effect.
 */
export class Proposal<Result> extends ClientCall<Result> {
  readonly #context: ProposalContext<Result>;
  readonly #command: Uint8Array;
  #session: SessionWindow | null = null;
  #sequence = 0;

  constructor(context: ProposalContext<Result>, command: Uint8Array, limits: RequestLimits) {
    super(context.dispatcher, limits, context.onEnded);
    this.#context = context;
    this.#command = command;
  }

  enter(session: SessionWindow): void {
    this.#session = session;
    this.#sequence = session.take();
  }

  nextRequest(): ClientRequest {
    if (this.#session === null) throw new Error('cannot send a command without a session');
    const { id: session, lowestUnanswered } = this.#session;
    return { kind: 'command', session, sequence: this.#sequence, lowestUnanswered, command: this.#command };
  }

  end(error: KontikiError): void {
    this.request.fail(this.outcomeUnknown && error.outcomeKnown ? unknownAfter(error) : error);
  }

  protected onDelivered(outcome: DeliveredOutcome): void {
    if (outcome.kind === 'refused') this.#onRefused(outcome);
    else if (outcome.kind !== 'applied') throw new Error(`unexpected answer to a command: ${outcome.kind}`);
    else if (outcome.isRefusal) this.request.fail(decodeRefusal(outcome.payload));
    else this.request.succeed(this.#decode(outcome.payload));
  }

  protected timeoutOrAbortError(isSent: boolean, why: string, cause: unknown): KontikiError {
    return isSent || this.outcomeUnknown
      ? new OutcomeUnknown(`the command may or may not be applied: ${why}`, { cause })
      : new ProposalDropped(`the command was not proposed: ${why}`, { cause });
  }

  protected override onSettled(): void {
    this.#session?.release(this.#sequence);
    this.#context.onReleased(this);
  }

  protected override whyWaiting(): string {
    return this.#session === null ? this.#context.whyNoSequence() : super.whyWaiting();
  }

  #onRefused(outcome: Extract<DeliveredOutcome, { readonly kind: 'refused' }>): void {
    const gone = outcome.reason === 'session-gone' ? this.#session : null;
    if (gone !== null) this.#context.onSessionGone(gone);
    if (gone === null || this.outcomeUnknown) throw refusalError(outcome, !this.outcomeUnknown);
    this.#session = null;
    this.#context.assignSequence(this);
  }

  #decode(result: Uint8Array): Result {
    try {
      return this.#context.decode(result);
    } catch (error) {
      const why = error instanceof Error ? error.message : String(error);
      throw new SessionExpired('result-dropped', `its stored result cannot be decoded: ${why}`, false);
    }
  }
}

function unknownAfter(error: KontikiError): OutcomeUnknown {
  return new OutcomeUnknown(
    `an earlier attempt may have been applied; the last one was not: ${error.message}`,
    { cause: error },
  );
}
