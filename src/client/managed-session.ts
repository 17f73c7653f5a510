import type { ClientRequest } from '../common/client-protocol/client-request.ts';
import type { CommandCodec } from '../common/codec/command-codec.ts';
import { RenewedSet } from '../common/collections/renewed-set.ts';
import { Closed } from '../common/errors.ts';
import type { RequestLimits } from '../common/requests/request.ts';
import type { DeliveredOutcome } from './client-call.ts';
import type { Dispatcher } from './dispatcher.ts';
import { Proposal, type ProposalContext } from './proposal.ts';
import { ReadCall } from './read-call.ts';
import { SessionWindow } from './session-window.ts';

export interface ManagedSessionParts<Result> {
  readonly dispatcher: Dispatcher;
  readonly results: CommandCodec<Result>;
  /** The timeout for opening a session, in milliseconds. */
  readonly timeoutMs: number;
  /** Called when a `propose` call settles. */
  onEnded(): void;
}

/**
 * The session in which a client proposes its commands, which makes it safe to resend a command whose answer
 * is missing. The session is opened for the first command, and a new one is opened if the cluster has dropped
 * it.
 */
export class ManagedSession<Result> {
  readonly #dispatcher: Dispatcher;
  readonly #timeoutMs: number;
  readonly #proposalContext: ProposalContext<Result>;
  #session: SessionWindow | null = null;
  #isOpening = false;
  /** The proposals that are waiting for a session or for space in its window, in call order. */
  readonly #waiting = new RenewedSet<Proposal<Result>>();
  #admitsSoon = false;

  constructor({ dispatcher, results, timeoutMs, onEnded }: ManagedSessionParts<Result>) {
    this.#dispatcher = dispatcher;
    this.#timeoutMs = timeoutMs;
    this.#proposalContext = {
      dispatcher,
      decode: (result) => results.decode(result),
      assignSequence: (proposal) => this.#assignSequence(proposal),
      whyNoSequence: () =>
        this.#session === null
          ? `no session is open; ${dispatcher.whyNoLeader}`
          : `the session window is full (${this.#session.size} unanswered commands)`,
      onSessionGone: (session) => {
        if (this.#session === session) this.#session = null;
      },
      onReleased: (proposal) => {
        if (this.#waiting.size === 0) return;
        this.#waiting.delete(proposal);
        this.#admitSoon();
      },
      onEnded,
    };
  }

  /** Proposes an encoded command, and rejects with the same errors as `Client.propose`. */
  propose(command: Uint8Array, limits: RequestLimits): Promise<Result> {
    const proposal = new Proposal(this.#proposalContext, command, limits);
    this.#assignSequence(proposal);
    return proposal.promise;
  }

  /**
   * Rejects the waiting proposals and asks the cluster to close the session. If that request is lost, the
   * session expires by itself.
   */
  async close(timeoutMs: number): Promise<void> {
    for (const proposal of [...this.#waiting]) proposal.end(new Closed(null, 'client'));
    if (this.#session !== null)
      await this.#call({ kind: 'close-session', session: this.#session.id }, timeoutMs);
  }

  #assignSequence(proposal: Proposal<Result>): void {
    if (this.#dispatcher.isClosing) proposal.end(new Closed(null, 'client'));
    else if (this.#waiting.size === 0 && this.#session?.hasRoom) {
      proposal.enter(this.#session);
      this.#dispatcher.dispatch(proposal);
    } else {
      this.#waiting.add(proposal);
      this.#admitSoon();
    }
  }

  /**
   * Admits waiting proposals in a microtask. The abort signal or timer that freed space in the window may be
   * about to end the waiting proposals too, and those must not be sent.
   */
  #admitSoon(): void {
    if (this.#admitsSoon) return;
    this.#admitsSoon = true;
    Promise.resolve().then(() => {
      this.#admitsSoon = false;
      if (this.#session !== null) this.#admit(this.#session);
      else if (!this.#isOpening) this.#open();
    });
  }

  #admit(session: SessionWindow): void {
    for (const proposal of this.#waiting) {
      if (!session.hasRoom) return;
      this.#waiting.delete(proposal);
      proposal.enter(session);
      this.#dispatcher.dispatchAfterWait(proposal);
    }
  }

  /**
   * Opens a session, retrying for as long as any proposal is waiting. If an answer is lost, the session that
   * it opened expires unused.
   */
  async #open(): Promise<void> {
    this.#isOpening = true;
    for (let failures = 1; this.#session === null && this.#waiting.size > 0; failures += 1) {
      const opened = await this.#call({ kind: 'open-session' }, this.#timeoutMs);
      if (opened?.kind === 'session-opened') this.#session = new SessionWindow(opened.session, opened.window);
      else await new Promise<void>((resolve) => this.#dispatcher.afterBackoff(failures, resolve));
    }
    this.#isOpening = false;
    if (this.#session !== null) this.#admit(this.#session);
  }

  /** Sends a request that opens or closes a session. Resolves with null if the request fails. */
  #call(request: ClientRequest, timeoutMs: number): Promise<DeliveredOutcome | null> {
    const context = {
      dispatcher: this.#dispatcher,
      answerOf: (outcome: DeliveredOutcome) => outcome,
      onEnded: () => {},
    };
    const call = new ReadCall(context, request, { timeoutMs });
    this.#dispatcher.dispatch(call);
    return call.promise.catch(() => null);
  }
}
