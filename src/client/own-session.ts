import type { ClientRequest } from '../node/clients/client-request.ts';
import { Closed } from '../node/errors.ts';
import { RenewedSet } from '../node/renewed-set.ts';
import type { RequestLimits } from '../node/requests/request.ts';
import type { CommandCodec } from '../node/state-machine.ts';
import type { Courier } from './courier.ts';
import type { Delivered } from './errand.ts';
import { type Placing, Proposal } from './proposal.ts';
import { Question } from './question.ts';
import { SessionWindow } from './session-window.ts';

export interface OwnSessionParts<Result> {
  readonly courier: Courier;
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
export class OwnSession<Result> {
  readonly #courier: Courier;
  readonly #timeoutMs: number;
  readonly #placing: Placing<Result>;
  #session: SessionWindow | null = null;
  #isOpening = false;
  /** The proposals that are waiting for a session or for space in its window, in call order. */
  readonly #waiting = new RenewedSet<Proposal<Result>>();
  #admitsSoon = false;

  constructor({ courier, results, timeoutMs, onEnded }: OwnSessionParts<Result>) {
    this.#courier = courier;
    this.#timeoutMs = timeoutMs;
    this.#placing = {
      carrier: courier,
      decode: (result) => results.decode(result),
      place: (proposal) => this.#place(proposal),
      whyNoPlace: () =>
        this.#session === null
          ? `no session is open; ${courier.whyNoLeader}`
          : `the session window is full (${this.#session.size} unanswered commands)`,
      onGone: (session) => {
        if (this.#session === session) this.#session = null;
      },
      onLeft: (proposal) => {
        if (this.#waiting.size === 0) return;
        this.#waiting.delete(proposal);
        this.#admitSoon();
      },
      onEnded,
    };
  }

  /** Proposes an encoded command, and rejects with the same errors as `Client.propose`. */
  propose(command: Uint8Array, limits: RequestLimits): Promise<Result> {
    const proposal = new Proposal(this.#placing, command, limits);
    this.#place(proposal);
    return proposal.promise;
  }

  /**
   * Rejects the waiting proposals and asks the cluster to close the session. If that request is lost, the
   * session expires by itself.
   */
  async close(timeoutMs: number): Promise<void> {
    for (const proposal of [...this.#waiting]) proposal.end(new Closed(null, 'client'));
    if (this.#session !== null)
      await this.#ask({ kind: 'close-session', session: this.#session.id }, timeoutMs);
  }

  #place(proposal: Proposal<Result>): void {
    if (this.#courier.isClosing) proposal.end(new Closed(null, 'client'));
    else if (this.#waiting.size === 0 && this.#session?.hasRoom) {
      proposal.enter(this.#session);
      this.#courier.carry(proposal);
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
      this.#courier.carryAfterWait(proposal);
    }
  }

  /**
   * Opens a session, retrying for as long as any proposal is waiting. If an answer is lost, the session that
   * it opened expires unused.
   */
  async #open(): Promise<void> {
    this.#isOpening = true;
    for (let failures = 1; this.#session === null && this.#waiting.size > 0; failures += 1) {
      const opened = await this.#ask({ kind: 'open-session' }, this.#timeoutMs);
      if (opened?.kind === 'session-opened') this.#session = new SessionWindow(opened.session, opened.window);
      else await new Promise<void>((resolve) => this.#courier.afterPause(failures, resolve));
    }
    this.#isOpening = false;
    if (this.#session !== null) this.#admit(this.#session);
  }

  /** Sends a request that opens or closes a session. Resolves with null if the request fails. */
  #ask(what: ClientRequest, timeoutMs: number): Promise<Delivered | null> {
    const asking = { carrier: this.#courier, answerOf: (outcome: Delivered) => outcome, onEnded: () => {} };
    const question = new Question(asking, what, { timeoutMs });
    this.#courier.carry(question);
    return question.promise.catch(() => null);
  }
}
