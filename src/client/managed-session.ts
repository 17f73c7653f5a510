import type { ClientRequest } from '../common/client-protocol/client-request.ts';
import type { CommandCodec } from '../common/codec/command-codec.ts';
import { RenewedSet } from '../common/collections/renewed-set.ts';
import {
  Closed,
  type KontikiError,
  messageOf,
  Overloaded,
  ReadFailed,
  SessionExpired,
} from '../common/errors.ts';
import { Backlog, droppedFromBacklog, type TimedCall } from '../common/requests/backlog.ts';
import { giveUpProposal } from '../common/requests/request.ts';
import { decodeRefusal } from '../common/sessions/kept-refusal.ts';
import { failureOfRetry } from '../common/sessions/retry-failure.ts';
import { refusalError } from '../common/sessions/session-outcome.ts';
import { type CallLimits, ClientCall, type DeliveredOutcome } from './client-call.ts';
import type { Dispatcher, FailureOptions } from './dispatcher.ts';
import { isUnusableReason } from './obstacle.ts';
import { ReadCall } from './read-call.ts';
import type { ResponseHandler } from './replica-link.ts';
import { SessionWindow } from './session-window.ts';

/**
 * The session in which a client proposes its commands. The cluster deduplicates commands within a session, so
 * it is safe to resend a command whose answer is missing. A session is opened for the first command, and
 * again whenever the cluster has dropped the previous one.
 *
 * The cluster enforces the window, so no command can be sent ahead of a full one. A high-priority command that would
 * have to wait goes to a second session instead, which only such commands use.
 */
export class ManagedSession<Result> {
  readonly dispatcher: Dispatcher;
  readonly results: CommandCodec<Result>;
  /** Called when a `propose` call settles. */
  readonly onEnded: () => void;
  /** The minimum timeout for opening a session, in milliseconds. */
  readonly #timeoutMs: number;
  readonly #priority: 'normal' | 'high';
  #prioritySession: ManagedSession<Result> | null = null;
  #session: SessionWindow | null = null;
  #isOpening = false;
  /** Why the latest attempt to open a session failed, or null if it succeeded. */
  #openFailure: unknown = null;
  /**
   * The proposals that have not been sent yet, in call order. They wait for a session to open, or for the
   * session to drop below its limit of unanswered commands.
   */
  readonly #waiting = new RenewedSet<Proposal<Result>>();
  #admitsSoon = false;
  /** A turn lasts from the sending of `#timed` to its end. */
  readonly #backlog = new Backlog();
  #timed: Proposal<Result> | null = null;
  #newest: TimedCall = { begunAt: 0, timeoutMs: 0 };

  constructor(
    dispatcher: Dispatcher,
    results: CommandCodec<Result>,
    timeoutMs: number,
    onEnded: () => void,
    priority: 'normal' | 'high' = 'normal',
  ) {
    this.#priority = priority;
    this.dispatcher = dispatcher;
    this.results = results;
    this.onEnded = onEnded;
    this.#timeoutMs = timeoutMs;
  }

  /** Proposes an encoded command, and rejects with the same errors as `Client.propose`. */
  propose(command: Uint8Array, limits: CallLimits): Promise<Result> {
    const proposal = new Proposal(this, command, limits);
    this.assignSequence(proposal);
    return proposal.promise;
  }

  /**
   * Rejects the proposals that have not been sent yet, and asks the cluster to close the session. If that
   * request is lost, the session expires by itself.
   */
  async close(timeoutMs: number): Promise<void> {
    await Promise.all([this.#closeOwn(timeoutMs), this.#prioritySession?.close(timeoutMs)]);
  }

  async #closeOwn(timeoutMs: number): Promise<void> {
    for (const proposal of [...this.#waiting]) proposal.end(new Closed(null, 'client'));
    if (this.#session === null || !this.isCurrent(this.#session)) return;
    await this.#call({ kind: 'close-session', session: this.#session.id }, timeoutMs, () => {}).promise.catch(
      () => {},
    );
  }

  whyNoSequence(): string {
    if (this.#session !== null)
      return `the session window is full (${this.#session.size} unanswered commands, or up to 4 MiB of them)`;
    const failure =
      this.#openFailure === null
        ? ''
        : `; the last attempt to open one failed: ${messageOf(this.#openFailure)}`;
    return `no session is open; ${this.dispatcher.cluster.whyNoLeader}${failure}`;
  }

  /** Whether the session was opened in the cluster that the client now uses. */
  isCurrent(session: SessionWindow): boolean {
    return session.generation === this.dispatcher.cluster.generation;
  }

  /** Called when the cluster reports that it no longer knows the session. */
  onSessionGone(session: SessionWindow): void {
    if (this.#session === session) this.#session = null;
  }

  /**
   * Called when a proposal has settled. Removes it from the queue of unsent proposals, and lets the queued
   * ones proceed, since the session may now have room for another command.
   */
  onReleased(proposal: Proposal<Result>): void {
    if (proposal === this.#timed) {
      this.#timed = null;
      this.#backlog.onTurnEnded(this.dispatcher.clock.now(), this.#waiting.size > 0);
    }
    if (this.#waiting.size === 0) return;
    this.#waiting.delete(proposal);
    this.#admitSoon();
  }

  /**
   * Assigns the proposal a sequence number and dispatches it. If no session is open, or the session is at its
   * limit of unanswered commands, the proposal is queued until it can be sent.
   */
  assignSequence(proposal: Proposal<Result>): void {
    if (this.dispatcher.isClosing) proposal.end(new Closed(null, 'client'));
    else if (this.#waiting.size === 0 && this.#session?.hasRoom) {
      proposal.enter(this.#session);
      this.dispatcher.dispatch(proposal);
    } else if (proposal.isHighPriority && this.#priority === 'normal') {
      const { dispatcher, results, onEnded } = this;
      this.#prioritySession ??= new ManagedSession(dispatcher, results, this.#timeoutMs, onEnded, 'high');
      proposal.manager = this.#prioritySession;
      this.#prioritySession.assignSequence(proposal);
    } else {
      this.#waiting.add(proposal);
      this.#newest = { begunAt: proposal.begunAt, timeoutMs: proposal.timeoutMs };
      this.#admitSoon();
    }
  }

  /**
   * Schedules a microtask that sends as many queued proposals as the session has room for, opening a session
   * first if there is none. Sending is deferred because the abort signal or timeout that just cancelled one
   * proposal may be about to cancel the queued ones too, and cancelled proposals must not be sent.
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
    const now = this.dispatcher.clock.now();
    let overload: Overloaded | undefined;
    for (const proposal of this.#waiting) {
      if (session !== this.#session || !session.hasRoom) return;
      this.#waiting.delete(proposal);
      if (!proposal.isHighPriority && this.#backlog.drops(proposal, this.#newest, now)) {
        overload ??= droppedFromBacklog();
        proposal.end(overload);
        continue;
      }
      this.#timed ??= proposal;
      proposal.enter(session);
      this.dispatcher.dispatchAfterWait(proposal);
    }
  }

  /**
   * Opens a session, retrying for as long as any proposal is waiting for one. If the cluster opens a session
   * but its response is lost, that session is never used and eventually expires.
   */
  async #open(): Promise<void> {
    this.#isOpening = true;
    for (let failures = 1; this.#session === null && this.#waiting.size > 0; failures += 1) {
      // A proposal may allow more time than the client's default, which can be too short for a round trip.
      let timeoutMs = this.#timeoutMs;
      for (const proposal of this.#waiting) timeoutMs = Math.max(timeoutMs, proposal.timeoutMs);
      const call = this.#call({ kind: 'open-session' }, timeoutMs, (opened) => {
        if (opened.kind !== 'session-opened')
          throw new Error(`unexpected answer to opening a session: ${opened.kind}`);
        return new SessionWindow(opened.session, opened.window, this.dispatcher.cluster.generation);
      });
      try {
        this.#session = await call.promise;
        this.#openFailure = null;
      } catch (error) {
        this.#onOpenFailed(error, call.begunAt);
        await new Promise<void>((resolve) => this.dispatcher.afterBackoff(failures, resolve));
      }
    }
    this.#isOpening = false;
    if (this.#session !== null) this.#admit(this.#session);
  }

  /**
   * Fails the waiting proposals if the attempt to open a session failed for a reason that does not pass by
   * itself. Proposals that began after that attempt wait for the next one.
   */
  #onOpenFailed(error: unknown, begunAt: number): void {
    this.#openFailure = error;
    for (const proposal of [...this.#waiting]) {
      if (error instanceof Overloaded && error.reason === 'disk-nearly-full') proposal.end(error);
      else if (error instanceof ReadFailed && isUnusableReason(error.reason) && proposal.begunAt <= begunAt)
        proposal.abandon(error.message, { reason: error.reason });
    }
  }

  /** Sends a request that opens or closes a session. */
  #call<Value>(
    request: ClientRequest,
    timeoutMs: number,
    answerOf: (outcome: DeliveredOutcome) => Value,
  ): ReadCall<Value> {
    const call = new ReadCall({ dispatcher: this.dispatcher, answerOf, onEnded: () => {} }, request, {
      timeoutMs,
      priority: request.kind === 'open-session' ? this.#priority : 'normal',
    });
    this.dispatcher.dispatch(call);
    return call;
  }
}

/**
 * One command proposed by a client. Every attempt sends the same bytes with the same session and sequence
 * number, so the command is applied at most once (Raft dissertation, section 6.3). If the cluster has dropped
 * the session, the command is retried in a new one only if every earlier attempt is known to have had no
 * effect.
 */
class Proposal<Result> extends ClientCall<Result> {
  manager: ManagedSession<Result>;
  readonly #command: Uint8Array;
  #session: SessionWindow | null = null;
  #sequence = 0;
  #sent: { readonly load: number; readonly at: number } | null = null;
  #isApplied = false;
  /** The number of former leaders that may still send the result. */
  #lateAnswers = 0;
  /** The error of a retry that found no stored result, while a late answer may still bring it. */
  #resultDropped: KontikiError | null = null;

  constructor(manager: ManagedSession<Result>, command: Uint8Array, limits: CallLimits) {
    super(manager.dispatcher, limits, manager.onEnded);
    this.manager = manager;
    this.#command = command;
  }

  enter(session: SessionWindow): void {
    this.#session = session;
    this.#sequence = session.take(this.#command.length);
    const { load } = session;
    this.#sent = load === null ? null : { load, at: this.manager.dispatcher.clock.now() };
  }

  nextRequest(): ClientRequest | null {
    if (this.#session === null) throw new Error('cannot send a command without a session');
    if (!this.manager.isCurrent(this.#session)) {
      this.#leaveFormerCluster(this.#session);
      return null;
    }
    const { id: session, lowestUnanswered } = this.#session;
    return { kind: 'command', session, sequence: this.#sequence, lowestUnanswered, command: this.#command };
  }

  end(error: KontikiError): void {
    this.request.fail(this.outcomeUnknown ? failureOfRetry(error) : error);
  }

  awaitLateAnswer(): ResponseHandler {
    this.#lateAnswers += 1;
    return {
      onOutcome: (outcome) => {
        this.#lateAnswers -= 1;
        if (outcome.kind === 'applied') this.onOutcome(outcome);
        else if (this.#lateAnswers === 0 && this.#resultDropped !== null)
          this.request.fail(this.#resultDropped);
      },
    };
  }

  protected onDelivered(outcome: DeliveredOutcome): void {
    this.#isApplied = outcome.kind === 'applied';
    if (outcome.kind === 'refused') this.#onRefused(outcome);
    else if (outcome.kind !== 'applied') throw new Error(`unexpected answer to a command: ${outcome.kind}`);
    else if (outcome.isRefusal) this.request.fail(decodeRefusal(outcome.payload));
    else this.request.succeed(this.#decode(outcome.payload));
  }

  protected unfinishedError(isSent: boolean, why: string, options: FailureOptions): KontikiError {
    return this.#resultDropped ?? giveUpProposal(isSent || this.outcomeUnknown, why, options);
  }

  protected override onSettled(): void {
    const sent = this.#sent;
    if (sent !== null)
      this.#session?.adapt(
        sent.load,
        this.manager.dispatcher.clock.now() - sent.at,
        this.timeoutMs,
        this.#isApplied,
      );
    this.#session?.release(this.#sequence, this.#command.length);
    this.manager.onReleased(this);
  }

  protected override whyWaiting(): string {
    return this.#session === null ? this.manager.whyNoSequence() : super.whyWaiting();
  }

  #onRefused(outcome: Extract<DeliveredOutcome, { readonly kind: 'refused' }>): void {
    if (outcome.reason === 'result-dropped' && this.#lateAnswers > 0) {
      this.#resultDropped = new SessionExpired(outcome.reason, outcome.why, false);
      return;
    }
    const gone = outcome.reason === 'session-gone' ? this.#session : null;
    if (gone !== null) this.manager.onSessionGone(gone);
    if (gone === null || this.outcomeUnknown) throw refusalError(outcome, !this.outcomeUnknown);
    this.#session = null;
    this.manager.assignSequence(this);
  }

  /**
   * Handles a command whose session belongs to a cluster that the client has left. If the command may have
   * been applied there, the new cluster may have inherited its effect, so it is never sent again.
   */
  #leaveFormerCluster(session: SessionWindow): void {
    this.manager.onSessionGone(session);
    if (this.outcomeUnknown) {
      this.abandon('it was sent to a cluster that has since been replaced', { reason: 'cluster-changed' });
      return;
    }
    this.#session = null;
    this.manager.assignSequence(this);
  }

  #decode(result: Uint8Array): Result {
    try {
      return this.manager.results.decode(result);
    } catch (error) {
      throw new SessionExpired(
        'result-dropped',
        `its stored result cannot be decoded: ${messageOf(error)}`,
        false,
      );
    }
  }
}
