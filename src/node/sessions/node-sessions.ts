import type { Clock } from '../../doors/clock.ts';
import type { Random } from '../../doors/random.ts';
import type { Index } from '../../raft/log/entry.ts';
import type { TakeMemory } from '../../transport/byte-writer.ts';
import { AwaitingCaller, type Caller } from '../requests/caller.ts';
import { type ProposeOptions, withTimeout } from '../requests/request.ts';
import type { CommandCodec } from '../state-machine.ts';
import { AppliedSessions } from './applied-sessions.ts';
import { ClientSession, newSessionToken, type SessionPort } from './client-session.ts';
import type { FirstAttempts } from './first-attempt.ts';
import { keepAsking } from './keep-asking.ts';
import {
  encodeSessionRecord,
  type SessionCommand,
  type SessionLimits,
  type Unstamped,
} from './session-record.ts';
import { SessionStamps } from './session-stamps.ts';
import type { SessionOutcome } from './session-table.ts';
import type { SessionToken } from './session-token.ts';

/** What `node.session` takes. */
export interface SessionOptions extends ProposeOptions {
  /** A session to go on with, as its `token` gave it. */
  readonly resume?: SessionToken | undefined;
}

export interface NodeSessionsParts<Command, Result> {
  readonly clock: Clock;
  readonly random: Random;
  /** For what is opened by this replica. */
  readonly limits: SessionLimits;
  readonly resultCodec: CommandCodec<Result>;
  /** See `AppliedSessions`. */
  readonly loosely: ((result: unknown) => Uint8Array) | null;
  /** For entries. */
  readonly memory: TakeMemory;
  /** The answer of an entry cannot be kept for retries; told of the first. */
  notKept(index: Index, error: Error): void;
  /** @throws ProposalDropped */
  encode(command: Command): Uint8Array;
  /** Proposes a session entry; the caller hears what became of it when it was applied here. */
  propose(payload: Uint8Array, options: ProposeOptions, caller: Caller<SessionOutcome>): void;
  /** How long a call of a session goes on asking for an outcome that is lost; null: it is told so. */
  persistsForMs(options: ProposeOptions): number | null;
  /** Proposes one that nobody waits for: what is lost is made up for by the next. */
  proposeStamp(payload: Uint8Array): void;
  readonly firstAttempts: Pick<FirstAttempts, 'isOther'>;
}

/** The sessions of clients on one node: what is applied, what is stamped, and what callers hold. */
export class NodeSessions<Command, Result> {
  readonly applied: AppliedSessions;
  readonly stamps: SessionStamps;
  readonly #parts: NodeSessionsParts<Command, Result>;
  readonly #port: SessionPort<Command, Result>;

  constructor(parts: NodeSessionsParts<Command, Result>) {
    this.#parts = parts;
    this.applied = new AppliedSessions(parts.resultCodec, parts.notKept, parts.loosely);
    this.stamps = new SessionStamps(
      parts.clock,
      () => this.applied.table,
      (stampMs) => parts.proposeStamp(encodeSessionRecord({ kind: 'time' }, stampMs)),
    );
    this.#port = {
      encode: (command) => parts.encode(command),
      // A copy: what the caller does with it must not reach the bytes that are kept.
      decode: (result) => parts.resultCodec.decode(new Uint8Array(result)),
      propose: (record, options, onLost) =>
        this.#persist(record, options, onLost).then((outcome) => this.checked(record, outcome)),
    };
  }

  /** One attempt at an entry; what comes of it has to be `checked`. Fails as `RaftNode.propose` does. */
  attempt(record: Unstamped, options: ProposeOptions, caller: Caller<SessionOutcome>): void {
    this.#parts.propose(
      encodeSessionRecord(record, this.stamps.stamp(), this.#parts.memory),
      options,
      caller,
    );
  }

  /** @throws as `RaftNode.session` does. */
  async session({ resume, ...options }: SessionOptions): Promise<ClientSession<Command, Result>> {
    if (resume !== undefined) return new ClientSession(this.#port, resume, { isResumed: true });
    return new ClientSession(this.#port, await this.#open(options), { isResumed: false });
  }

  async #open(options: ProposeOptions): Promise<SessionToken> {
    const { random, limits } = this.#parts;
    const salt = Buffer.from(random.bytes(8)).toString('hex');
    // One that was opened by an attempt which is lost expires unused.
    const outcome = await this.#persist({ kind: 'open', salt, ...limits }, options, () => {});
    if (outcome.kind !== 'opened') throw new Error(`opening a session was answered with ${outcome.kind}`);
    return newSessionToken(outcome);
  }

  /** What an earlier entry executed is an answer to this command only if it was this one. */
  checked(record: Unstamped, outcome: SessionOutcome): SessionOutcome | Promise<SessionOutcome> {
    const index = outcome.kind === 'repeated' || outcome.kind === 'refused' ? outcome.index : undefined;
    return index !== undefined && record.kind === 'command'
      ? this.#compared(record, outcome, index)
      : outcome;
  }

  async #compared(
    record: Unstamped<SessionCommand>,
    outcome: SessionOutcome,
    index: Index,
  ): Promise<SessionOutcome> {
    if (!(await this.#parts.firstAttempts.isOther(index, record.command))) return outcome;
    const why =
      `entry ${index} applied another command under sequence ${record.sequence}, so another client holds this ` +
      'session too; let each open its own';
    return { kind: 'refused', reason: 'other-command', why };
  }

  #persist(record: Unstamped, options: ProposeOptions, onLost: () => void): Promise<SessionOutcome> {
    const timeoutMs = this.#parts.persistsForMs(options);
    const attempt = (limits: ProposeOptions): Promise<SessionOutcome> => {
      const caller = new AwaitingCaller<SessionOutcome>();
      this.attempt(record, limits, caller);
      return caller.promise;
    };
    if (timeoutMs === null) return attempt(options);
    return keepAsking(this.#parts.clock, withTimeout(options, timeoutMs), attempt, onLost);
  }
}
