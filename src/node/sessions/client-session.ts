import { RenewedMap } from '../../common/collections/renewed-map.ts';
import { KontikiError, messageOf, Overloaded, ProposalDropped, SessionExpired } from '../../common/errors.ts';
import { copyPlain } from '../../common/plain-copy.ts';
import type { ProposeOptions } from '../../common/requests/request.ts';
import { failureOfRetry } from '../../common/sessions/retry-failure.ts';
import { refusalError, type SessionOutcome } from '../../common/sessions/session-outcome.ts';
import type { SessionId, Unstamped } from '../../common/sessions/session-record.ts';
import { formatSessionId, parseSessionToken, type SessionToken } from './session-token.ts';

/** The operations that a `ClientSession` needs from the node. */
export interface SessionPort<Command, Result> {
  /**
   * Encodes a command for the log.
   *
   * @throws ProposalDropped if the encoded command is too large.
   */
  encode(command: Command, isRetry?: boolean): Uint8Array;
  decode(result: Uint8Array): Result;
  /**
   * Proposes a session record. Rejects with the same errors as `RaftNode.propose`.
   *
   * @param onLost - Called before the record is resent because the outcome of an attempt is unknown.
   */
  propose(record: Unstamped, options: ProposeOptions, onLost: () => void): Promise<SessionOutcome>;
}

/** Options for `ClientSession.retry`. */
export interface RetryOptions extends ProposeOptions {
  /** The sequence number of the command to retry. It may be omitted if only one command is unanswered. */
  readonly sequence?: number | undefined;
}

/**
 * A client's session with the cluster (dissertation 6.3). Each command gets a sequence number within the
 * session. However often a command is sent, and to whichever replica, it is applied only once, and every
 * response carries the first result.
 *
 * A session belongs to one client at a time. To continue it elsewhere, pass its `token` on and stop using
 * this object. If two clients use the same session, the second to use a sequence number is refused
 * (`SessionRefused`, `other-command`), provided that the log still has the first client's command.
 */
export class ClientSession<Command, Result> {
  readonly id: string;
  readonly window: number;
  readonly #id: SessionId;
  readonly #port: SessionPort<Command, Result>;
  /**
   * The number of unseen earlier attempts to assume for each command: 1 for a resumed session, otherwise 0.
   * The session's previous holder may have sent commands after saving the token, under sequence numbers that
   * look unused here. In a resumed session, a refusal therefore never proves that the command was not
   * applied.
   */
  readonly #earlierAttempts: 0 | 1;
  #nextSequence: number;
  /**
   * For each unanswered sequence number, the count of attempts that may have taken effect or may yet do so.
   */
  readonly #unanswered = new RenewedMap<number, number>();
  #closed = false;

  /** @throws RangeError if `token` is not a valid session token. */
  constructor(
    port: SessionPort<Command, Result>,
    token: SessionToken,
    { isResumed }: { isResumed: boolean },
  ) {
    const parsed = parseSessionToken(token);
    this.#port = port;
    this.#earlierAttempts = isResumed ? 1 : 0;
    this.#id = parsed.id;
    this.id = parsed.token.id;
    this.window = parsed.token.window;
    this.#nextSequence = parsed.token.nextSequence;
    for (const sequence of parsed.token.unanswered) this.#unanswered.set(sequence, 1);
  }

  /**
   * The session's state as plain data. Pass it to `node.session({ resume })` on any replica to continue the
   * session.
   */
  get token(): SessionToken {
    return {
      id: this.id,
      unanswered: this.unanswered,
      nextSequence: this.#nextSequence,
      window: this.window,
    };
  }

  /** The sequence numbers of the commands that can be retried, in ascending order. */
  get unanswered(): readonly number[] {
    return [...this.#unanswered.keys()];
  }

  /**
   * The number of further commands that can be proposed before the session's window (its limit on commands in
   * flight) is full.
   */
  get room(): number {
    return this.#lowestUnanswered + this.window - this.#nextSequence;
  }

  /**
   * The sequence number of the latest command, or 0 before the first. It is updated as soon as `propose` is
   * called.
   */
  get lastSequence(): number {
    return this.#nextSequence - 1;
  }

  /**
   * Replicates a command under the next sequence number, and resolves with the state machine's result.
   * Several commands may be in flight, up to `window` counted from the lowest unanswered one, and their
   * relative order is not guaranteed.
   *
   * If the call rejects, the sequence number stays unanswered until you retry it or give it up. There are two
   * exceptions, which leave no sequence number unanswered: a command that is too large (`ProposalDropped`) and a full
   * window (`Overloaded`, `session-window`). Call `propose` again for these, not `retry`, because
   * `lastSequence` may still belong to the previous command and a retry would confuse the two.
   *
   * @throws NotLeader or Closed: resume the session on the leader with `token` and retry there, or have the
   *   command forwarded (`forward`).
   * @throws OutcomeUnknown or ProposalDropped: retry.
   * @throws Overloaded: wait, then retry.
   * @throws SessionExpired: depending on its `reason`, either this command or the entire session can no
   *   longer be applied.
   * @throws SessionRefused
   */
  propose(command: Command, options: ProposeOptions = {}): Promise<Result> {
    // This method and those it calls avoid `async`, because the extra promises would cost more than the rest
    // of the work per command.
    try {
      const encoded = this.#port.encode(command);
      const sequence = this.#nextSequence;
      if (this.room <= 0) {
        throw new Overloaded(
          'session-window',
          `the session's window of ${this.window} commands is full, and sequence ${this.#lowestUnanswered} is still unanswered: ` +
            'wait for it, retry it, or give it up',
        );
      }
      this.#nextSequence += 1;
      this.#unanswered.set(sequence, this.#earlierAttempts);
      return this.#attempt(sequence, encoded, options);
    } catch (error) {
      return Promise.reject(error);
    }
  }

  /**
   * Resends a command under its original sequence number. The command must be the same as before. Resolves
   * with the result of its one application, whether an earlier attempt was applied or this one is.
   *
   * @throws RangeError if the sequence number is not in `unanswered`, or if it is omitted while several
   *   commands are unanswered.
   * @throws The same errors as `propose`.
   */
  async retry(command: Command, { sequence, ...options }: RetryOptions = {}): Promise<Result> {
    const [lowest, ...others] = this.#unanswered.keys();
    if (sequence === undefined && others.length > 0) {
      throw new RangeError(`specify which sequence to retry: ${this.unanswered.join(', ')} are unanswered`);
    }
    const which = sequence ?? lowest;
    if (which === undefined) throw new RangeError('there is no command to retry: every command was answered');
    if (!this.#unanswered.has(which))
      throw new RangeError(`cannot retry sequence ${which}: it is not among the unanswered commands`);
    return this.#attempt(which, this.#port.encode(command, true), options);
  }

  /**
   * Abandons the result of a command, which frees its slot in the window. The command may still be applied.
   */
  giveUp(sequence: number): void {
    this.#unanswered.delete(sequence);
  }

  /**
   * Closes the session on all replicas, so that none of its commands is applied afterwards. Closing a session
   * that no longer exists succeeds.
   *
   * @throws NotLeader, Overloaded, ProposalDropped, Closed or OutcomeUnknown: call `close` again, or let the
   *   session expire.
   */
  async close(options: ProposeOptions = {}): Promise<void> {
    if (this.#closed) return;
    await this.#port.propose({ kind: 'close', id: this.#id }, options, () => {});
    this.#closed = true;
  }

  get #lowestUnanswered(): number {
    const [lowest = this.#nextSequence] = this.#unanswered.keys();
    return lowest;
  }

  #attempt(sequence: number, command: Uint8Array, options: ProposeOptions): Promise<Result> {
    if (this.#closed) {
      const isOnlyAttempt = this.#unanswered.get(sequence) === 0;
      throw new SessionExpired('session-gone', 'the session was closed', isOnlyAttempt);
    }
    this.#adjustAttempts(sequence, 1);
    // `lowestUnanswered` acknowledges all lower sequence numbers. Cap it at this command's own number, so
    // that the command does not acknowledge itself even if the caller has given it up.
    const lowestUnanswered = Math.min(this.#lowestUnanswered, sequence);
    const record = { kind: 'command', id: this.#id, sequence, lowestUnanswered, command } as const;
    return this.#port
      .propose(record, options, () => this.#adjustAttempts(sequence, 1))
      .then(
        (outcome) => this.#answer(sequence, outcome),
        (error) => {
          if (error instanceof KontikiError && error.outcomeKnown) this.#adjustAttempts(sequence, -1);
          if (!(error instanceof ProposalDropped) || error.reason !== 'too-large') throw error;
          if ((this.#unanswered.get(sequence) ?? 0) > 0) throw failureOfRetry(error);
          // The number is not used again, so that a late answer to this attempt cannot settle a later command.
          this.#unanswered.delete(sequence);
          throw error;
        },
      );
  }

  #answer(sequence: number, outcome: SessionOutcome): Result {
    if (outcome.kind === 'executed' || outcome.kind === 'repeated') this.#unanswered.delete(sequence);
    else this.#adjustAttempts(sequence, -1);
    const refused = refusalError(outcome, this.#unanswered.get(sequence) === 0);
    if (refused !== null) throw refused;
    return this.#resultOf(outcome);
  }

  /**
   * Returns a command's result, decoded from the bytes stored for it in the session table. This is what a
   * retry would get, and it is a copy that the caller can modify without affecting the state machine. A
   * result that cannot be stored exactly is returned as the state machine gave it, and a retry fails for it.
   */
  #resultOf(outcome: SessionOutcome): Result {
    if (outcome.kind !== 'executed' && outcome.kind !== 'repeated') {
      throw new Error(`unexpected outcome for a session command: ${outcome.kind}`);
    }
    if (outcome.kind === 'repeated' && outcome.isLoose === true) {
      const why =
        'the command was applied, but its result could not be stored exactly: return plain data from apply(), or set a `resultCodec`';
      throw new SessionExpired('result-dropped', why, false);
    }
    let why = '';
    const isLossy = outcome.kind === 'executed' && (outcome.isLoose === true || outcome.lostClass === true);
    try {
      if (!isLossy && outcome.result !== null) return this.#port.decode(outcome.result);
    } catch (error) {
      why = messageOf(error);
    }
    if (outcome.kind === 'executed' && outcome.answer.kind === 'result')
      return copyPlain(outcome.answer.value) as Result;
    throw new SessionExpired('result-dropped', `the stored result cannot be decoded: ${why}`, false);
  }

  #adjustAttempts(sequence: number, by: 1 | -1): void {
    const attempts = this.#unanswered.get(sequence);
    if (attempts !== undefined) this.#unanswered.set(sequence, attempts + by);
  }
}

/** Returns the token of a newly opened session that has sent no commands. */
export function newSessionToken({ id, window }: { id: SessionId; window: number }): SessionToken {
  return { id: formatSessionId(id), unanswered: [], nextSequence: 1, window };
}
