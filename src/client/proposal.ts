import type { ClientRequest } from '../node/clients/client-request.ts';
import { type KontikiError, OutcomeUnknown, ProposalDropped, SessionExpired } from '../node/errors.ts';
import type { RequestLimits } from '../node/requests/request.ts';
import { decodeRefusal } from '../node/sessions/kept-refusal.ts';
import { refusalError } from '../node/sessions/refusal-error.ts';
import { type Carrier, type Delivered, Errand } from './errand.ts';
import type { SessionWindow } from './session-window.ts';

/** The session manager as seen by a proposal. It assigns each command a sequence number in a session. */
export interface Placing<Result> {
  readonly carrier: Carrier;
  decode(result: Uint8Array): Result;
  /** Assigns the proposal a sequence number, now or once the window has space, and then dispatches it. */
  place(proposal: Proposal<Result>): void;
  whyNoPlace(): string;
  /** Called when the cluster reports that it no longer knows the session. */
  onGone(session: SessionWindow): void;
  /** Called when a proposal has settled, and so neither holds nor awaits a sequence number. */
  onLeft(proposal: Proposal<Result>): void;
  onEnded(): void;
}

/**
 * One command of a client. Every attempt sends the same bytes with the same session and sequence number, so
 * the command is applied at most once (dissertation 6.3). It moves to a new session only if every attempt in
 * the old one is known to have had no effect.
 */
export class Proposal<Result> extends Errand<Result> {
  readonly #placing: Placing<Result>;
  readonly #command: Uint8Array;
  #session: SessionWindow | null = null;
  #sequence = 0;

  constructor(placing: Placing<Result>, command: Uint8Array, limits: RequestLimits) {
    super(placing.carrier, limits, placing.onEnded);
    this.#placing = placing;
    this.#command = command;
  }

  enter(session: SessionWindow): void {
    this.#session = session;
    this.#sequence = session.take();
  }

  what(): ClientRequest {
    if (this.#session === null) throw new Error('cannot send a command without a session');
    const { id: session, lowestUnanswered } = this.#session;
    return { kind: 'command', session, sequence: this.#sequence, lowestUnanswered, command: this.#command };
  }

  end(error: KontikiError): void {
    this.request.fail(this.isDoubtful && error.outcomeKnown ? unknownAfter(error) : error);
  }

  protected onDelivered(outcome: Delivered): void {
    if (outcome.kind === 'refused') this.#onRefused(outcome);
    else if (outcome.kind !== 'applied') throw new Error(`unexpected answer to a command: ${outcome.kind}`);
    else if (outcome.isRefusal) this.request.fail(decodeRefusal(outcome.payload));
    else this.request.succeed(this.#decode(outcome.payload));
  }

  protected errorOfGivingUp(isSent: boolean, why: string, cause: unknown): KontikiError {
    return isSent || this.isDoubtful
      ? new OutcomeUnknown(`the command may or may not be applied: ${why}`, { cause })
      : new ProposalDropped(`the command was not proposed: ${why}`, { cause });
  }

  protected override onSettled(): void {
    this.#session?.release(this.#sequence);
    this.#placing.onLeft(this);
  }

  protected override whatKeeps(): string {
    return this.#session === null ? this.#placing.whyNoPlace() : super.whatKeeps();
  }

  #onRefused(outcome: Extract<Delivered, { readonly kind: 'refused' }>): void {
    const gone = outcome.reason === 'session-gone' ? this.#session : null;
    if (gone !== null) this.#placing.onGone(gone);
    if (gone === null || this.isDoubtful) throw refusalError(outcome, !this.isDoubtful);
    this.#session = null;
    this.#placing.place(this);
  }

  #decode(result: Uint8Array): Result {
    try {
      return this.#placing.decode(result);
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
