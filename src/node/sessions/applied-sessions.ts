import type { ApplyOutcome } from '../../common/apply-outcome.ts';
import type { ResultCodec } from '../../common/codec/command-codec.ts';
import { encodeBareRefusal, encodeRefusal } from '../../common/sessions/kept-refusal.ts';
import type { SessionOutcome } from '../../common/sessions/session-outcome.ts';
import { parseSessionRecord } from '../../common/sessions/session-record.ts';
import { isPromiseLike } from '../../platform/promise-like.ts';
import type { Steps } from '../../platform/steps.ts';
import { asError, messageOf } from '../../platform/thrown-value.ts';
import type { Index, SessionEntry } from '../../raft/log/entry.ts';
import { EncodedResult, ExecutedEncoded } from './encoded-result.ts';
import type { KeptAnswer, SessionChanges, SessionTableContent } from './session-content.ts';
import { type SessionCounts, SessionTable } from './session-table.ts';

/**
 * Holds the table of client sessions and keeps it in step with the state machine: both advance entry by
 * entry, and a snapshot replaces both. Like the state machine, the table survives a reopening of the storage.
 */
export class AppliedSessions {
  readonly counts: SessionCounts = { expired: 0, evicted: 0, repeated: 0 };
  readonly #results: ResultCodec<unknown>;
  readonly #encodeLossy: ((result: unknown) => Uint8Array) | null;
  readonly #notKept: (index: Index, error: Error) => void;
  #notKeptReported = false;
  #table = new SessionTable(this.counts);

  /**
   * @param results - Encodes the results of `apply`. It must be the same on every replica.
   * @param notKept - Called with the reason for the first entry whose result cannot be stored exactly.
   * @param encodeLossy - Encodes an approximation, for retries, of a result that `results` refuses. If null,
   *   such results are not stored.
   */
  constructor(
    results: ResultCodec<unknown>,
    notKept: (index: Index, error: Error) => void,
    encodeLossy: ((result: unknown) => Uint8Array) | null = null,
  ) {
    this.#results = results;
    this.#encodeLossy = encodeLossy;
    this.#notKept = notKept;
  }

  /** A read-only view of the live session table. */
  get table(): Pick<
    SessionTable,
    | 'size'
    | 'timeMs'
    | 'timeStepMaxMs'
    | 'nextExpiryMs'
    | 'resultBytes'
    | 'resultBytesMax'
    | 'content'
    | 'wouldExecute'
  > {
    return this.#table;
  }

  /**
   * Applies one session entry. If it contains a command that must be applied, the command is passed to
   * `execute`.
   *
   * @param sweep - Runs the steps of an expiry or eviction, and returns a promise if it yields to the event loop.
   * @throws UnknownRecordVersion, and any error that `execute` throws or rejects with.
   */
  apply(
    entry: SessionEntry,
    execute: (command: Uint8Array, entry: SessionEntry) => ApplyOutcome | Promise<ApplyOutcome>,
    sweep?: (steps: Steps) => Promise<void> | undefined,
  ): SessionOutcome | Promise<SessionOutcome> {
    const record = parseSessionRecord(entry.payload);
    const steps = this.#table.sweepFor(record);
    const sweeping = steps === null ? undefined : sweep?.(steps);
    if (sweeping !== undefined) return sweeping.then(this.apply.bind(this, entry, execute, undefined));
    const verdict = this.#table.apply(entry.index, record);
    if (verdict.kind !== 'execute') return verdict;
    const answer = execute(verdict.command, entry);
    // If `apply` is asynchronous, the result is stored in the session table only when it resolves. That is
    // safe, because no other entry is applied in the meantime.
    return isPromiseLike(answer)
      ? answer.then(this.#executed.bind(this, entry.index, verdict))
      : this.#executed(entry.index, verdict, answer);
  }

  #executed(index: Index, verdict: { keep(answer: KeptAnswer): void }, answer: ApplyOutcome): SessionOutcome {
    if (answer instanceof EncodedResult) {
      verdict.keep(answer);
      return new ExecutedEncoded(answer);
    }
    const kept = this.#encode(index, answer);
    verdict.keep(kept);
    const lostClass = answer.kind === 'result' && this.#results.lostClass?.() === true;
    const { bytes: result, isLoose, whyNotEncoded } = kept;
    return { kind: 'executed', result, isLoose, whyNotEncoded, lostClass, answer };
  }

  /**
   * Encodes a command's result for retries. The command has already been applied, so an encoding failure is
   * not fatal: the original caller still gets the result, and only retries are affected.
   */
  #encode(
    index: Index,
    answer: ApplyOutcome,
  ): KeptAnswer & {
    readonly bytes: Uint8Array | null;
    readonly isLoose: boolean;
    readonly whyNotEncoded?: string;
  } {
    const isRefusal = answer.kind === 'refusal';
    try {
      const bytes = isRefusal ? encodeRefusal(answer.error) : this.#results.encode(answer.value);
      return { bytes, isRefusal, isLoose: false };
    } catch (error) {
      if (!this.#notKeptReported) this.#notKept(index, asError(error));
      this.#notKeptReported = true;
      if (isRefusal) return { bytes: encodeBareRefusal(answer.error), isRefusal, isLoose: false };
      return {
        bytes: this.#lossyBytes(answer.value),
        isRefusal,
        isLoose: true,
        whyNotEncoded: messageOf(error),
      };
    }
  }

  #lossyBytes(result: unknown): Uint8Array | null {
    try {
      return this.#encodeLossy?.(result) ?? null;
    } catch {
      return null;
    }
  }

  /** Replaces the table with that of a snapshot, once the state machine is restored and the digest verified. */
  *restore(content: SessionTableContent): Steps {
    const { changes } = this.#table;
    this.#table = yield* SessionTable.restored(content, this.counts);
    this.#table.changes = changes;
  }

  /** Starts reporting every change that an entry makes to the table. */
  track(changes: SessionChanges): void {
    this.#table.changes = changes;
  }
}
