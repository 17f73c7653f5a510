import { isPromiseLike } from '../../doors/promise-like.ts';
import type { Index, SessionEntry } from '../../raft/log/entry.ts';
import type { Answer } from '../answer.ts';
import type { SnapshotContent } from '../snapshots/snapshot-content.ts';
import type { CommandCodec } from '../state-machine.ts';
import type { ChunkReader } from './chunk-reader.ts';
import { encodeBareRefusal, encodeRefusal } from './kept-refusal.ts';
import { parseSessionRecord } from './session-record.ts';
import type { KeptAnswer, SessionCounts, SessionOutcome, SessionTableContent } from './session-table.ts';
import { SessionTable } from './session-table.ts';
import { readSnapshotHead } from './snapshot-head.ts';

/**
 * The table of sessions beside the state machine: it moves with it, entry by entry, and is replaced with it. Like
 * the state machine it outlives a reopened storage.
 */
export class AppliedSessions {
  readonly counts: SessionCounts = { expired: 0, evicted: 0, repeated: 0 };
  readonly #results: CommandCodec<unknown>;
  readonly #loosely: ((result: unknown) => Uint8Array) | null;
  readonly #notKept: (index: Index, error: Error) => void;
  #isNotKeptTold = false;
  #table = new SessionTable(this.counts);

  /**
   * @param results - how what `apply` returns becomes bytes; the same on every replica.
   * @param notKept - told of the first entry whose answer cannot be kept whole, and why.
   * @param loosely - makes something like it, for retries, of what `results` refuses; null: nothing is kept then.
   */
  constructor(
    results: CommandCodec<unknown>,
    notKept: (index: Index, error: Error) => void,
    loosely: ((result: unknown) => Uint8Array) | null = null,
  ) {
    this.#results = results;
    this.#loosely = loosely;
    this.#notKept = notKept;
  }

  /** Live, for looking at. */
  get table(): Pick<SessionTable, 'size' | 'timeMs' | 'timeStepMaxMs' | 'resultBytes' | 'content'> {
    return this.#table;
  }

  /**
   * Applies one entry. The command in it, if it has one that is to be applied, is given to `execute`.
   *
   * @throws UnknownRecordVersion; what `execute` throws or rejects with.
   */
  apply(
    entry: SessionEntry,
    execute: (command: Uint8Array, entry: SessionEntry) => Answer | Promise<Answer>,
  ): SessionOutcome | Promise<SessionOutcome> {
    const verdict = this.#table.apply(entry.index, parseSessionRecord(entry.payload));
    if (verdict.kind !== 'execute') return verdict;
    const answer = execute(verdict.command, entry);
    // The table is as it was until the command is through, and nothing else is applied meanwhile.
    return isPromiseLike(answer)
      ? answer.then(this.#executed.bind(this, entry.index, verdict))
      : this.#executed(entry.index, verdict, answer);
  }

  #executed(index: Index, verdict: { keep(answer: KeptAnswer): void }, answer: Answer): SessionOutcome {
    const kept = this.#encode(index, answer);
    verdict.keep(kept);
    return { kind: 'executed', result: kept.bytes, isLoose: kept.isLoose, answer };
  }

  /** The command was applied, so what cannot be kept stops nobody: who sent it has the answer, and a retry is told. */
  #encode(index: Index, answer: Answer): KeptAnswer & { readonly isLoose: boolean } {
    const isRefusal = answer.kind === 'refusal';
    try {
      const bytes = isRefusal ? encodeRefusal(answer.error) : this.#results.encode(answer.value);
      return { bytes, isRefusal, isLoose: false };
    } catch (error) {
      if (!this.#isNotKeptTold)
        this.#notKept(index, error instanceof Error ? error : new Error(String(error)));
      this.#isNotKeptTold = true;
      if (isRefusal) return { bytes: encodeBareRefusal(answer.error), isRefusal, isLoose: false };
      return { bytes: this.#likeIt(answer.value), isRefusal, isLoose: true };
    }
  }

  #likeIt(result: unknown): Uint8Array | null {
    try {
      return this.#loosely?.(result) ?? null;
    } catch {
      return null;
    }
  }

  /**
   * Reads the table at the head of a snapshot. It takes the place of this one by a call of what is returned, once
   * the state machine is restored too and the whole was found undamaged.
   *
   * @throws StorageRefused when there is no such table; or why the content cannot be read.
   */
  async read(reader: ChunkReader, content: Pick<SnapshotContent, 'finish' | 'bytes'>): Promise<() => void> {
    let found: SessionTableContent;
    try {
      found = await readSnapshotHead(reader, content.bytes);
    } catch (error) {
      // Damage anywhere is the better reason: what is damaged may look like any version.
      await content.finish();
      throw error;
    }
    return () => {
      this.#table = SessionTable.restored(found, this.counts);
    };
  }
}
