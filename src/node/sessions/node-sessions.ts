import type { CommandCodec } from '../../common/codec/command-codec.ts';
import { AwaitingCaller, type Caller } from '../../common/requests/caller.ts';
import { type ProposeOptions, withTimeout } from '../../common/requests/request.ts';
import type { SessionOutcome } from '../../common/sessions/session-outcome.ts';
import {
  encodeSessionRecord,
  type SessionCommand,
  type SessionLimits,
  type Unstamped,
} from '../../common/sessions/session-record.ts';
import type { Clock } from '../../platform/clock.ts';
import type { Random } from '../../platform/random.ts';
import type { Index } from '../../raft/log/entry.ts';
import type { Allocate } from '../../transport/wire/byte-writer.ts';
import { AppliedSessions } from './applied-sessions.ts';
import { ClientSession, newSessionToken, type SessionPort } from './client-session.ts';
import type { FirstAttempts } from './first-attempt.ts';
import { retryWhileUnknown } from './retry-while-unknown.ts';
import { SessionStamps } from './session-stamps.ts';
import type { SessionToken } from './session-token.ts';

/** Options for `node.session`. */
export interface SessionOptions extends ProposeOptions {
  /** The `token` of an existing session to continue. */
  readonly resume?: SessionToken | undefined;
}

export interface NodeSessionsParts<Command, Result> {
  readonly clock: Clock;
  readonly random: Random;
  /** The limits for sessions that this replica opens. */
  readonly limits: SessionLimits;
  readonly resultCodec: CommandCodec<Result>;
  /**
   * Encodes an approximation of a result that `resultCodec` refuses, or null to store no such results. See
   * `AppliedSessions`.
   */
  readonly encodeLossy: ((result: unknown) => Uint8Array) | null;
  /** Allocates the buffers for entry payloads. */
  readonly memory: Allocate;
  /** Called for the first entry whose result cannot be stored for retries. */
  notKept(index: Index, error: Error): void;
  /** @throws ProposalDropped */
  encode(command: Command): Uint8Array;
  /** Proposes a session entry. `caller` receives the outcome once the entry is applied on this replica. */
  propose(payload: Uint8Array, options: ProposeOptions, caller: Caller<SessionOutcome>): void;
  /**
   * Returns how long a session call keeps retrying while its outcome is unknown, or null if it should fail
   * without retrying.
   */
  retryTimeoutMs(options: ProposeOptions): number | null;
  /** Proposes a timestamp-only entry without waiting for it. If it is lost, the next one makes up for it. */
  proposeStamp(payload: Uint8Array): void;
  readonly firstAttempts: Pick<FirstAttempts, 'isDifferentCommand'>;
}

/**
 * Ties together a node's session support: the applied session table, the timestamps on session entries, and
 * the `ClientSession` objects that callers hold.
 */
export class NodeSessions<Command, Result> {
  readonly applied: AppliedSessions;
  readonly stamps: SessionStamps;
  readonly #parts: NodeSessionsParts<Command, Result>;
  readonly #port: SessionPort<Command, Result>;

  constructor(parts: NodeSessionsParts<Command, Result>) {
    this.#parts = parts;
    this.applied = new AppliedSessions(parts.resultCodec, parts.notKept, parts.encodeLossy);
    this.stamps = new SessionStamps(
      parts.clock,
      () => this.applied.table,
      (stampMs) => parts.proposeStamp(encodeSessionRecord({ kind: 'time' }, stampMs)),
    );
    this.#port = {
      encode: (command) => parts.encode(command),
      // Decode from a copy, so that the caller cannot modify the stored bytes through the result.
      decode: (result) => parts.resultCodec.decode(new Uint8Array(result)),
      propose: (record, options, onLost) =>
        this.#proposeWithRetry(record, options, onLost).then((outcome) => this.checkRetry(record, outcome)),
    };
  }

  /**
   * Makes one attempt to propose a session record. The outcome must be passed through `checkRetry`. Fails
   * with the same errors as `RaftNode.propose`.
   */
  attempt(record: Unstamped, options: ProposeOptions, caller: Caller<SessionOutcome>): void {
    this.#parts.propose(
      encodeSessionRecord(record, this.stamps.stamp(), this.#parts.memory),
      options,
      caller,
    );
  }

  /** @throws The same errors as `RaftNode.session`. */
  async session({ resume, ...options }: SessionOptions): Promise<ClientSession<Command, Result>> {
    if (resume !== undefined) return new ClientSession(this.#port, resume, { isResumed: true });
    return new ClientSession(this.#port, await this.#open(options), { isResumed: false });
  }

  async #open(options: ProposeOptions): Promise<SessionToken> {
    const { random, limits } = this.#parts;
    const salt = Buffer.from(random.bytes(8)).toString('hex');
    // If an attempt with an unknown outcome did open a session, that session expires unused.
    const outcome = await this.#proposeWithRetry({ kind: 'open', salt, ...limits }, options, () => {});
    if (outcome.kind !== 'opened')
      throw new Error(`unexpected outcome when opening a session: ${outcome.kind}`);
    return newSessionToken(outcome);
  }

  /**
   * Checks an outcome that refers to an earlier entry. It is valid for this command only if that entry
   * executed the same command; otherwise it becomes an `other-command` refusal.
   */
  checkRetry(record: Unstamped, outcome: SessionOutcome): SessionOutcome | Promise<SessionOutcome> {
    const index = outcome.kind === 'repeated' || outcome.kind === 'refused' ? outcome.index : undefined;
    return index !== undefined && record.kind === 'command'
      ? this.#compareWithFirstAttempt(record, outcome, index)
      : outcome;
  }

  async #compareWithFirstAttempt(
    record: Unstamped<SessionCommand>,
    outcome: SessionOutcome,
    index: Index,
  ): Promise<SessionOutcome> {
    if (!(await this.#parts.firstAttempts.isDifferentCommand(index, record.command))) return outcome;
    const why =
      `entry ${index} applied another command under sequence ${record.sequence}, so another client holds this ` +
      'session too; let each open its own';
    return { kind: 'refused', reason: 'other-command', why };
  }

  #proposeWithRetry(record: Unstamped, options: ProposeOptions, onLost: () => void): Promise<SessionOutcome> {
    const timeoutMs = this.#parts.retryTimeoutMs(options);
    const attempt = (limits: ProposeOptions): Promise<SessionOutcome> => {
      const caller = new AwaitingCaller<SessionOutcome>();
      this.attempt(record, limits, caller);
      return caller.promise;
    };
    if (timeoutMs === null) return attempt(options);
    return retryWhileUnknown(this.#parts.clock, withTimeout(options, timeoutMs), attempt, onLost);
  }
}
