import { knownToBeLong } from '../../../common/requests/read-options.ts';
import { messageOf } from '../../../platform/thrown-value.ts';
import { Timer } from '../../../platform/timer.ts';
import { statementsOf } from '../../rules/sql-text.ts';
import type { Answer, TransactionWrite, WireResult, WireStatement } from '../protocol.ts';
import { refusalIn } from '../refusals.ts';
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
} from '../statements.ts';
import { type ClusterLink, type HeldTicket, resultsOf } from './cluster-link.ts';
import { locatedInBatch, locatedInScript } from './failed-statement.ts';

/** An interactive transaction, as in `@libsql/client`. It holds the write lock until it ends. */
export interface SqlTransaction {
  readonly closed: boolean;
  execute(statement: InStatement, args?: InArgs): Promise<ResultSet>;
  /** Runs the statements in order, and stops at the first that fails. */
  batch(statements: readonly InStatement[]): Promise<ResultSet[]>;
  executeMultiple(sql: string): Promise<void>;
  /** @throws SqlError if nothing was written, or OutcomeUnknown if the transaction may have been committed. */
  commit(): Promise<void>;
  /** Does nothing if the transaction has ended. */
  rollback(): Promise<void>;
  close(): void;
}

export interface TransactionSettings {
  readonly intMode: IntMode;
  readonly idleTimeoutMs: number;
  readonly isReadOnly: boolean;
  onEnded(): void;
}

const LOCAL = { consistency: 'local' } as const;
const STEP = { ...LOCAL, [knownToBeLong]: true } as const;

/** A transaction keeps its writes, so that it can continue on another replica, and proposes them as one command. */
export class Transaction implements SqlTransaction {
  readonly #link: ClusterLink;
  readonly #held: HeldTicket;
  readonly #settings: TransactionSettings;
  readonly #idleTimer: Timer;
  readonly #writes: TransactionWrite[] = [];
  /** Settles when the latest call has ended. */
  #turn: Promise<unknown> = Promise.resolve();
  #whyClosed: string | null = null;

  constructor(link: ClusterLink, held: HeldTicket, settings: TransactionSettings) {
    this.#link = link;
    this.#held = held;
    this.#settings = settings;
    this.#idleTimer = new Timer(link.clock);
    this.#startIdleTimer();
  }

  get closed(): boolean {
    return this.#whyClosed !== null;
  }

  async execute(statement: InStatement, args?: InArgs): Promise<ResultSet> {
    const encoded = [encodeStatement(statement, args)];
    return (await this.#runAll(encoded, (error) => locatedInBatch(error, encoded, 0)))[0] as ResultSet;
  }

  async batch(statements: readonly InStatement[]): Promise<ResultSet[]> {
    const encoded = statements.map((statement) => encodeStatement(statement));
    return this.#runAll(encoded, (error, position) => locatedInBatch(error, encoded, position));
  }

  async executeMultiple(sql: string): Promise<void> {
    const statements = Array.from(statementsOf(sql), ({ text, start }) => ({ text, start }));
    const offsets = statements.map(({ start }) => start);
    await this.#runAll(
      statements.map(({ text }) => [text, []]),
      (error, position) => locatedInScript(error, sql, offsets, position),
    );
  }

  commit(): Promise<void> {
    return this.#inTurn(async () => {
      if (this.#writes.length === 0) return this.#abandon('it was committed');
      this.#end('commit() was called');
      this.#held.makeRoom();
      try {
        const result = await this.#link.propose(['commit', this.#held.ticket, this.#writes]);
        if (result === null) throw conflict();
      } catch (error) {
        // A commit that was not applied, for example because it is too large, still has the lock.
        if (!(error instanceof SqlError)) void this.#held.release();
        throw error;
      } finally {
        this.#held.forget();
      }
    });
  }

  async rollback(): Promise<void> {
    await this.#abandon('it was rolled back');
  }

  close(): void {
    void this.#abandon('it was closed');
  }

  #runAll(
    statements: readonly WireStatement[],
    locate: (error: unknown, position: number) => unknown,
  ): Promise<ResultSet[]> {
    return this.#inTurn(async () => {
      const results: ResultSet[] = [];
      try {
        for (const statement of statements) results.push(await this.#run(statement));
      } catch (error) {
        throw locate(error, results.length);
      }
      return results;
    });
  }

  async #run(statement: WireStatement): Promise<ResultSet> {
    this.#assertOpen();
    const role = roleOf(statement[0]);
    if (role === 'transaction') throw misuse('end a transaction with commit() or rollback()');
    if (role === 'connection') throw misuse('a transaction cannot turn foreign keys off: use migrate()');
    if (role === 'write' && this.#settings.isReadOnly) throw readOnly();
    let answer: Answer | null = null;
    try {
      answer = await this.#send(statement, role === 'query');
    } catch (error) {
      const refusal = refusalIn(messageOf(error));
      throw refusal === null ? error : new SqlError(refusal);
    } finally {
      // Without an answer it is not known what the statement did, so the transaction cannot continue.
      if (answer === null) void this.#abandon('one of its statements was interrupted');
    }
    if (answer === null) throw conflict();
    if (role !== 'query') this.#writes.push([statement, 'code' in answer]);
    return decodeResult(resultsOf(answer)[0] as WireResult, this.#settings.intMode);
  }

  async #send(statement: WireStatement, isQuery: boolean): Promise<Answer | null> {
    const [{ ticket }, writes] = [this.#held, this.#writes];
    // Until its first write, a transaction sees the committed state, and so can read under the time limit.
    if (isQuery && writes.length === 0) return this.#link.read(['read', ticket, [statement]], LOCAL);
    const step = ['step', ticket, statement, writes.length] as const;
    const answer = await this.#link.read<Answer | null | 'unknown'>([...step, null], STEP);
    return answer === 'unknown' ? this.#link.read([...step, writes], STEP) : answer;
  }

  #inTurn<T>(call: () => Promise<T>): Promise<T> {
    const result = this.#turn.then(() => {
      this.#assertOpen();
      this.#idleTimer.stop();
      return call().finally(() => this.#startIdleTimer());
    });
    this.#turn = result.catch(() => {});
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
    return this.#held.release();
  }

  #end(why: string): void {
    this.#whyClosed = why;
    this.#idleTimer.stop();
    this.#settings.onEnded();
  }
}

export const readOnly = (): SqlError =>
  new SqlError({ message: 'attempt to write in read mode', code: 'SQLITE_READONLY', rawCode: 8 });

function conflict(): SqlError {
  const message = 'the transaction has lost the write lock, and has written nothing: run it again';
  return new SqlError({ message, code: 'SQLITE_BUSY_SNAPSHOT', rawCode: 517 });
}
