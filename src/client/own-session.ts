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
  /** For opening one. */
  readonly timeoutMs: number;
  /** A call of `propose` has. */
  onEnded(): void;
}

/**
 * The session in which a client proposes, so that it may send a command again whenever an answer is missing. It is opened with
 * the first command, and anew once the cluster does not know it any more.
 */
export class OwnSession<Result> {
  readonly #courier: Courier;
  readonly #timeoutMs: number;
  readonly #placing: Placing<Result>;
  #session: SessionWindow | null = null;
  #isOpening = false;
  /** Those that wait for a session, or for room in its window, the first to come first. */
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
          : `as many commands have no answer as the session's window holds (${this.#session.size})`,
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

  /** Rejects as `Client.propose` does. */
  propose(command: Uint8Array, limits: RequestLimits): Promise<Result> {
    const proposal = new Proposal(this.#placing, command, limits);
    this.#place(proposal);
    return proposal.promise;
  }

  /** Lets the cluster forget the session; if it does not hear of this, the session expires. */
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

  /** Not at once: the signal or the timer that made room may be about to end those that wait, too. */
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

  /** For as long as somebody waits for it. A session that is opened, and of which nothing is heard, expires unused. */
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

  /** null: it came to nothing. */
  #ask(what: ClientRequest, timeoutMs: number): Promise<Delivered | null> {
    const asking = { carrier: this.#courier, answerOf: (outcome: Delivered) => outcome, onEnded: () => {} };
    const question = new Question(asking, what, { timeoutMs });
    this.#courier.carry(question);
    return question.promise.catch(() => null);
  }
}
