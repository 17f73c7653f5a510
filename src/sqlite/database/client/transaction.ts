import { messageOf } from '../../../platform/thrown-value.ts';
import { Timer } from '../../../platform/timer.ts';
import { statementsOf } from '../../rules/sql-text.ts';
import type { Answer, TransactionWrite, Turn, WireResult, WireStatement } from '../protocol/protocol.ts';
import { refusalIn, refusalOfWeight, weightOfResults } from '../protocol/refusals.ts';
import {
  decodeResult,
  encodeStatement,
  type InArgs,
  type InStatement,
  type IntMode,
  misuse,
  type ResultSet,
  roleOf,
  SqlError,
} from '../protocol/statements.ts';
import {
  isPlain,
  STEP_BYTES_MAX,
  type Step,
  type StepAnswer,
  sizeOfStatement,
  stepQuery,
} from '../protocol/steps.ts';
import { type ClusterLink, resultsOf } from './cluster-link.ts';
import type { DirectSteps } from './direct-steps.ts';
import { locatedInBatch, locatedInScript } from './failed-statement.ts';
import { conflict, isOutcomeKnown, type LockHold, type Verdict } from './lock-hold.ts';

/** An interactive transaction, as in `@libsql/client`. It holds the write lock until it ends. */
export interface SqlTransaction {
  readonly closed: boolean;
  execute(statement: InStatement, args?: InArgs): Promise<ResultSet>;
  /** Runs the statements in order, and stops at the first that fails. */
  batch(statements: readonly InStatement[]): Promise<ResultSet[]>;
  executeMultiple(sql: string): Promise<void>;
  /** @throws SqlError if nothing was written, or OutcomeUnknown if the transaction may have been committed. */
  commit(): Promise<void>;
  /**
   * Does nothing if the transaction has ended.
   *
   * @throws SqlError or OutcomeUnknown, only with `sharedCommits`, if the transaction may have read rows that were not committed.
   */
  rollback(): Promise<void>;
  close(): void;
}

export interface TransactionSettings {
  readonly intMode: IntMode;
  readonly idleTimeoutMs: number;
  readonly isReadOnly: boolean;
  readonly direct: DirectSteps | null;
  onEnded(): void;
}

/** The statements of one call. */
interface Run {
  /** The number of those that have succeeded. */
  count: number;
  /** Gets the result of each. If it throws, that statement counts as failed. */
  keep(result: ResultSet, encoded: WireResult): void;
}

const OFFER_GROWTH = 4;
const LOCAL = { consistency: 'local' } as const;

/** A transaction keeps its writes, so that it can continue on another replica, and proposes them as one command. */
export class Transaction implements SqlTransaction {
  readonly #link: ClusterLink;
  readonly #hold: LockHold;
  readonly #turn: Turn;
  readonly #predecessors: Verdict;
  readonly #settings: TransactionSettings;
  readonly #idleTimer: Timer;
  readonly #writes: TransactionWrite[] = [];
  /** The writes before this position are sent one by one, because the step that they shared may have exceeded a limit. */
  #singleUntil = 0;
  /** Settles when the latest call has ended. */
  #lastCall: Promise<unknown> = Promise.resolve();
  #whyClosed: string | null = null;
  #hasCalledCommit = false;

  constructor(link: ClusterLink, hold: LockHold, settings: TransactionSettings) {
    this.#link = link;
    this.#hold = hold;
    this.#turn = hold.turn;
    this.#predecessors = hold.verdict;
    this.#settings = settings;
    this.#idleTimer = new Timer(link.clock);
    this.#startIdleTimer();
  }

  get closed(): boolean {
    return this.#whyClosed !== null;
  }

  async execute(statement: InStatement, args?: InArgs): Promise<ResultSet> {
    const encoded = [encodeStatement(statement, args)];
    const results: ResultSet[] = [];
    await this.#runAll(
      encoded,
      (error) => locatedInBatch(error, encoded, 0),
      (result) => results.push(result),
    );
    return results[0] as ResultSet;
  }

  async batch(statements: readonly InStatement[]): Promise<ResultSet[]> {
    const encoded = statements.map((statement) => encodeStatement(statement));
    const [results, weightMax]: [ResultSet[], number] = [[], this.#link.resultWeightMax];
    let weight = 0;
    // The replica weighs each result by itself, but the caller gets them together.
    const keep: Run['keep'] = (result, wire) => {
      weight += weightOfResults([wire]);
      const tooLarge = refusalOfWeight(weight, weightMax);
      if (tooLarge === null) return void results.push(result);
      // The commit would run this write although it has failed.
      if (roleOf((encoded[results.length] as WireStatement)[0]) !== 'query')
        void this.#abandon('the result of one of its writes was too large');
      throw new SqlError(tooLarge);
    };
    await this.#runAll(encoded, (error, position) => locatedInBatch(error, encoded, position), keep);
    return results;
  }

  async executeMultiple(sql: string): Promise<void> {
    const statements = Array.from(statementsOf(sql), ({ text, start }) => ({ text, start }));
    const offsets = statements.map(({ start }) => start);
    await this.#runAll(
      statements.map(({ text }) => [text, []]),
      (error, position) => locatedInScript(error, sql, offsets, position),
      () => {},
    );
  }

  commit(): Promise<void> {
    return this.#inOrder(async () => {
      this.#hasCalledCommit = true;
      if (this.#writes.length === 0) {
        await this.#abandon('it was committed');
        return this.#confirmReads();
      }
      this.#end('commit() was called');
      const { hasSuccessor } = this.#hold;
      if (hasSuccessor) await this.#check();
      await this.#hold.commit(this.#writes, hasSuccessor);
    });
  }

  async rollback(): Promise<void> {
    await this.#abandon('it was rolled back');
    if (!this.#hasCalledCommit) await this.#confirmReads();
  }

  close(): void {
    void this.#abandon('it was closed');
  }

  #runAll(
    statements: readonly WireStatement[],
    locate: (error: unknown, position: number) => unknown,
    keep: Run['keep'],
  ): Promise<void> {
    return this.#inOrder(async () => {
      const run = { count: 0, keep };
      try {
        for (let countMax = statements.length; run.count < statements.length;) {
          const from = run.count;
          await this.#run(
            statements[from] as WireStatement,
            this.#following(statements, from, countMax),
            run,
          );
          // The writes that the writer leaves out are sent again, so a step offers few more than the last has run.
          countMax = OFFER_GROWTH * (run.count - from);
        }
      } catch (error) {
        throw locate(error, run.count);
      }
    });
  }

  /** Returns the writes that can share the step of the statement at `from`, in a step of at most `countMax` statements. */
  #following(statements: readonly WireStatement[], from: number, countMax: number): Step['following'] {
    if (
      from + 1 === statements.length ||
      this.#settings.isReadOnly ||
      this.#writes.length < this.#singleUntil
    )
      return undefined;
    let [end, bytes] = [from, 0];
    for (; end < Math.min(statements.length, from + countMax); end += 1) {
      const statement = statements[end] as WireStatement;
      const role = roleOf(statement[0]);
      bytes += sizeOfStatement(statement);
      if (bytes > STEP_BYTES_MAX || (role !== 'write' && role !== 'savepoint') || !isPlain(statement)) break;
    }
    return end > from + 1 ? statements.slice(from + 1, end) : undefined;
  }

  /** Runs a statement and some of those that follow it. */
  async #run(statement: WireStatement, following: Step['following'], run: Run): Promise<void> {
    this.#assertOpen();
    const role = roleOf(statement[0]);
    if (role === 'transaction') throw misuse('end a transaction with commit() or rollback()');
    if (role === 'connection') throw misuse('a transaction cannot turn foreign keys off: use migrate()');
    if (role === 'write' && this.#settings.isReadOnly) throw readOnly();
    const answer = await this.#ask(statement, role === 'query', following);
    const hasFailed = 'code' in answer;
    const succeeded = hasFailed ? (answer.statementIndex ?? 0) : answer.length;
    if (role !== 'query')
      for (let at = 0; at < succeeded + Number(hasFailed); at += 1)
        this.#writes.push([following?.[at - 1] ?? statement, at === succeeded]);
    if (hasFailed) run.count += succeeded;
    for (const result of resultsOf(answer)) {
      run.keep(decodeResult(result, this.#settings.intMode), result);
      run.count += 1;
    }
  }

  /** Makes the checks of the commit in advance, so that a violated constraint does not fail the successors too. */
  async #check(): Promise<void> {
    const answer = await this.#ask(null, false);
    if (!('code' in answer)) return;
    void this.#hold.skip();
    throw new SqlError(answer);
  }

  async #ask(
    statement: WireStatement | null,
    isQuery: boolean,
    following?: Step['following'],
  ): Promise<Answer> {
    try {
      const answer = await this.#send(statement, isQuery, following);
      if (answer === null) throw conflict();
      return answer;
    } catch (error) {
      // Without an answer it is not known what the statement did, so the transaction cannot continue.
      if (this.#hold.turn === this.#turn) this.#hold.abort();
      void this.#abandon('one of its statements was interrupted');
      const refusal = refusalIn(messageOf(error));
      throw refusal === null ? error : new SqlError(refusal);
    }
  }

  async #send(
    statement: WireStatement | null,
    isQuery: boolean,
    following: Step['following'],
  ): Promise<Answer | null> {
    const [{ ticket, isConfirmed }, writes, turn] = [this.#hold, this.#writes, this.#turn];
    // Until its first write, a transaction sees the committed state, and so can read under the time limit.
    if (statement !== null && isQuery && writes.length === 0 && isConfirmed) {
      const answer = await this.#link.read<Answer | null>(['read', ticket, [statement]], LOCAL);
      // If the transaction was rolled back meanwhile, the query may have seen a successor's commit.
      return this.#hold.turn === turn ? answer : null;
    }
    const step = { ticket, turn, statement, position: writes.length, writes: null, following };
    const answer = await this.#step(step);
    if (answer !== 'unknown') return answer;
    if (following !== undefined) this.#singleUntil = writes.length + 1 + following.length;
    // Another replica or a new writer gets the writes of the predecessors from the log.
    this.#hold.flush();
    await this.#confirmReads();
    const again = await this.#step({ ...step, writes, following: undefined });
    return again === 'unknown' ? null : again;
  }

  #step(step: Step): Promise<StepAnswer> {
    return this.#settings.direct?.run(step) ?? this.#link.readLong(stepQuery(step));
  }

  /** Waits until the predecessors have committed. Until then, the rows that this transaction has read may never exist. */
  async #confirmReads(): Promise<void> {
    const error = await this.#predecessors;
    if (error === null) return;
    void this.#abandon('an earlier transaction that shared its commit has failed');
    throw error;
  }

  /** An error can be caused by the rows of a predecessor, and the caller may act on it. */
  readonly #onError = async (error: unknown): Promise<never> => {
    this.#hold.flush();
    if (isOutcomeKnown(error)) await this.#confirmReads();
    throw error;
  };

  #inOrder<T>(call: () => Promise<T>): Promise<T> {
    const result = this.#lastCall.then(() => {
      this.#assertOpen();
      this.#idleTimer.stop();
      return call()
        .catch(this.#onError)
        .finally(() => this.#startIdleTimer());
    });
    this.#lastCall = result.catch(() => {});
    return result;
  }

  #startIdleTimer(): void {
    const { idleTimeoutMs } = this.#settings;
    if (this.closed) return;
    this.#idleTimer.start(idleTimeoutMs, () =>
      this.#abandon(`it was idle for ${idleTimeoutMs} ms (idleTimeoutMs)`),
    );
  }

  #assertOpen(): void {
    if (this.closed)
      throw new SqlError({
        code: 'TRANSACTION_CLOSED',
        message: `the transaction has ended, because ${this.#whyClosed}`,
      });
  }

  #abandon(why: string): Promise<void> | undefined {
    if (this.closed) return;
    this.#end(why);
    return this.#hold.skip();
  }

  #end(why: string): void {
    this.#whyClosed = why;
    this.#idleTimer.stop();
    this.#settings.onEnded();
  }
}

export const readOnly = (): SqlError =>
  new SqlError({ message: 'attempt to write in read mode', code: 'SQLITE_READONLY', rawCode: 8 });
