import { type CommandCodec, defaultResultCodec, userCodec } from '../../common/codec/command-codec.ts';
import { logMemory } from '../../common/codec/log-memory.ts';
import { packLossy } from '../../common/codec/lossy-packer.ts';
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
import type { Emit } from '../base/events.ts';
import type { LeaderStage } from '../base/leader-stage.ts';
import type { ReplicaHandle } from '../base/replica-handle.ts';
import type { ProposalQueue } from '../proposals/proposal-queue.ts';
import { AppliedSessions } from './applied-sessions.ts';
import { ClientSession, newSessionToken, type SessionPort } from './client-session.ts';
import { type FirstAttemptParts, FirstAttempts } from './first-attempt.ts';
import { retryWhileUnknown } from './retry-while-unknown.ts';
import { resolveSessionLimits, type SessionSettings } from './session-limits.ts';
import { SessionStamps } from './session-stamps.ts';
import type { SessionToken } from './session-token.ts';

/** Options for `node.session`. */
export interface SessionOptions extends ProposeOptions {
  /** The `token` of an existing session to continue. */
  readonly resume?: SessionToken | undefined;
}

interface NodeSessionsOptions<Result> extends SessionSettings {
  readonly codec?: object | undefined;
  readonly resultCodec?: CommandCodec<Result> | undefined;
}

interface NodeSessionsParts<Command, Result> extends FirstAttemptParts {
  readonly settings: { readonly random: Random; readonly isHosted: boolean };
  readonly queue: ProposalQueue<Command, Result>;
  readonly replica: ReplicaHandle & {
    readonly running: {
      readonly agreement: { readonly isTrying: boolean };
      readonly plugin: { readonly stage?: LeaderStage | null } | undefined;
    } | null;
  };
  readonly emit: Emit;
}

/**
 * Ties together a node's session support: the applied session table, the timestamps on session entries, and
 * the `ClientSession` objects that callers hold.
 */
export class NodeSessions<Command, Result> {
  readonly applied: AppliedSessions;
  readonly stamps: SessionStamps;
  readonly #clock: Clock;
  readonly #random: Random;
  readonly #queue: ProposalQueue<Command, Result>;
  /** The limits for sessions that this replica opens. */
  readonly #limits: SessionLimits;
  /** Allocates the buffers for entry payloads. */
  readonly #memory: Allocate;
  readonly #firstAttempts: FirstAttempts;
  readonly #port: SessionPort<Command, Result>;

  constructor(
    parts: NodeSessionsParts<Command, Result>,
    options: NodeSessionsOptions<Result>,
    codec: CommandCodec<Command>,
  ) {
    const { clock, settings, queue, replica, emit } = parts;
    const { resultCodec } = options;
    const results =
      resultCodec === undefined ? defaultResultCodec<Result>() : userCodec('resultCodec', resultCodec);
    this.#clock = clock;
    this.#random = settings.random;
    this.#queue = queue;
    this.#limits = resolveSessionLimits(options);
    // Commands are packed into shared buffers only with the default codec. A custom codec may expose the
    // encoded bytes to user code, which could transfer the underlying ArrayBuffer and so detach the other
    // commands in it.
    this.#memory = options.codec === undefined ? logMemory(() => queue.dropped) : Buffer.alloc;
    this.#firstAttempts = new FirstAttempts(parts, codec);
    this.applied = new AppliedSessions(
      results,
      (index, error) => emit('result-not-kept', { index, error }),
      resultCodec === undefined ? packLossy : null,
    );
    const append = (stampsMs: readonly number[]): boolean => {
      const entries = stampsMs.map(
        (stampMs) => ({ kind: 'session', payload: encodeSessionRecord({ kind: 'time' }, stampMs) }) as const,
      );
      return replica.withCore((now, core) => core.propose(now, entries))?.accepted === true;
    };
    this.stamps = new SessionStamps(
      clock,
      {
        table: () => this.applied.table,
        append,
        isPaused: () =>
          replica.running?.agreement.isTrying === true || replica.running?.plugin?.stage?.isTrying === true,
      },
      { defers: settings.isHosted },
    );
    this.#port = {
      encode: (command, isRetry) => queue.encode(command, isRetry),
      // Decode from a copy, so that the caller cannot modify the stored bytes through the result.
      decode: (result) => results.decode(new Uint8Array(result)),
      propose: (record, request, onLost) =>
        this.#proposeWithRetry(record, request, onLost).then((outcome) => this.checkRetry(record, outcome)),
    };
  }

  /**
   * Makes one attempt to propose a result of `encode`. Pass the outcome through `checkRetry`, which detects
   * a different command under an already used sequence number. Fails with the same errors as
   * `RaftNode.propose`.
   */
  attempt(payload: Uint8Array, options: ProposeOptions, caller: Caller<SessionOutcome>): void {
    this.#queue.proposeSession(payload, options, caller);
  }

  encode(record: Unstamped): Uint8Array {
    return encodeSessionRecord(record, this.stamps.stamp(), this.#memory);
  }

  /** @throws The same errors as `RaftNode.session`. */
  async session({ resume, ...options }: SessionOptions): Promise<ClientSession<Command, Result>> {
    if (resume !== undefined) return new ClientSession(this.#port, resume, { isResumed: true });
    return new ClientSession(this.#port, await this.#open(options), { isResumed: false });
  }

  async #open(options: ProposeOptions): Promise<SessionToken> {
    const salt = Buffer.from(this.#random.bytes(8)).toString('hex');
    // Retrying the `open` entry is harmless. If an earlier attempt with an unknown outcome did open a
    // session, that session expires unused.
    const outcome = await this.#proposeWithRetry({ kind: 'open', salt, ...this.#limits }, options, () => {});
    if (outcome.kind !== 'opened')
      throw new Error(`unexpected outcome when opening a session: ${outcome.kind}`);
    return newSessionToken(outcome);
  }

  /**
   * Checks that a command answered as a retry really is one. If the outcome refers to an earlier entry with
   * the same sequence number, that entry must have executed the same command; otherwise the outcome becomes
   * an `other-command` refusal.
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
    if (!(await this.#firstAttempts.isDifferentCommand(index, record.command))) return outcome;
    const why =
      `entry ${index} applied a different command with sequence ${record.sequence}, so another client is using this ` +
      'session; open a separate session for each client';
    return { kind: 'refused', reason: 'other-command', why };
  }

  #proposeWithRetry(record: Unstamped, options: ProposeOptions, onLost: () => void): Promise<SessionOutcome> {
    const { forward = this.#queue.limits.forward, timeoutMs = this.#queue.limits.timeoutMs } = options;
    const attempt = (limits: ProposeOptions): Promise<SessionOutcome> => {
      const caller = new AwaitingCaller<SessionOutcome>();
      this.attempt(this.encode(record), limits, caller);
      return caller.promise;
    };
    // Retry after an unknown outcome only if the call may be forwarded, because only then can this replica
    // reach a new leader.
    if (forward !== true || timeoutMs === null) return attempt(options);
    return retryWhileUnknown(this.#clock, withTimeout(options, timeoutMs), attempt, onLost);
  }
}
