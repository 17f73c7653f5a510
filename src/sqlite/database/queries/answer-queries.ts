import type { Clock } from '../../../platform/clock.ts';
import type { Parent } from '../../../platform/processes.ts';
import { messageOf } from '../../../platform/thrown-value.ts';
import type { Index } from '../../../raft/log/entry.ts';
import { connectionOf, type SqlConnection } from '../../base/connection.ts';
import {
  type Connect,
  classifyError,
  type DriverConnection,
  type DriverStatement,
  prepare,
} from '../../base/driver.ts';
import { queryRunner, type SqlRunner } from '../../rules/sql-runner.ts';
import type { Answer, WireStatement } from '../protocol/protocol.ts';
import { refusalOfSize, type StatementLimits, sizeOf } from '../protocol/refusals.ts';
import { failureOf, runStatements } from '../protocol/run-statements.ts';
import type { DirectReply, DirectRequest, PoolReply, PoolRequest, Read } from './messages.ts';

type Stopwatch = Pick<Clock, 'now'>;

/** The pool's next job waits for a direct read, which is expected to be quick, so its limit is short. */
const DIRECT_MS_MAX = 250;
/** After a direct request that has run for longer than this, the process declines others for as long as it ran. */
const DIRECT_SLOW_MS = 5;
const DECLINED: DirectReply = [[], [], 0];
/** A read that exceeds one of these gains little from sharing a message. */
const QUICK = { ms: 1, bytes: 64 * 1024 };
/** The reads that are left when one of these is used up go back to their callers. */
const BUDGET = { ms: 25, bytes: 1024 * 1024 };

/** The program of a query process. */
export function serveQueries(parent: Parent, load: (driver: string) => Connect, clock: Stopwatch): void {
  let reader: Reader;
  let limits: StatementLimits;
  const reply = (...message: PoolReply): void => void parent.send(message);
  const within = <Result>(timeMs: number, work: () => Result): Result => {
    const result = parent.limited({ timeMs, memoryBytes: limits.memoryBytes }, work);
    // The next message may follow a later commit, which it must see.
    reader.endTransaction();
    return result;
  };
  let declinesUntil = Number.NEGATIVE_INFINITY;
  const onDirect = (request: DirectRequest): DirectReply => {
    const beganAt = clock.now();
    if (beganAt < declinesUntil) return DECLINED;
    const timeMs = Math.min(DIRECT_MS_MAX, limits.timeMs / 2);
    const answer = within(timeMs, () => answerDirectly(reader, request, clock));
    // Many requests like this one may be queued. The pool's job would wait for them all, and exceed its time limit.
    const tookMs = clock.now() - beganAt;
    if (tookMs > DIRECT_SLOW_MS) declinesUntil = clock.now() + tookMs;
    return answer;
  };
  parent.listen((request: PoolRequest) => {
    if (request[0] === 'run')
      reply('run', ...within(limits.timeMs, () => answerAll(reader, request[1], clock)));
    else if (request[0] === 'direct')
      void parent.acceptDirect(onDirect).then((address) => reply('direct', address));
    else {
      const [, driver, path] = request;
      limits = request[3];
      reader = new Reader(load(driver)(path), limits.resultWeightMax);
      reply('start');
    }
  });
}

/** The answers end before the first failure, because a failure ends the transaction, and the replica must learn of damage. */
function answerDirectly(reader: Reader, [reads, indexMin]: DirectRequest, clock: Stopwatch): DirectReply {
  const index = reader.storedIndex();
  if (index === null || index < indexMin) return DECLINED;
  const [answers, slow] = answerAll(reader, reads, clock);
  const failed = answers.findIndex((answer) => 'code' in answer);
  return [failed < 0 ? answers : answers.slice(0, failed), slow, index];
}

function answerAll(
  reader: Reader,
  reads: readonly Read[],
  clock: Stopwatch,
): [answers: Answer[], slow: number[], busyMs: number] {
  const answers: Answer[] = [];
  const slow: number[] = [];
  const beganAt = clock.now();
  let [totalMs, totalBytes] = [0, 0];
  for (const read of reads) {
    const answer = reader.answer(read);
    const [ms, bytes] = [clock.now() - beganAt - totalMs, 'code' in answer ? 0 : sizeOf(answer)];
    if (ms > QUICK.ms || bytes > QUICK.bytes) slow.push(answers.length);
    answers.push(answer);
    totalMs += ms;
    totalBytes += bytes;
    if (totalMs > BUDGET.ms || totalBytes > BUDGET.bytes) break;
  }
  return [answers, slow, totalMs];
}

/** Takes over a connection, and answers reads from one read transaction until that is ended. */
class Reader {
  readonly #connection: DriverConnection;
  readonly #resultWeightMax: number | undefined;
  readonly #runner: SqlRunner;
  readonly #db: SqlConnection;
  readonly #control: Readonly<Record<'begin' | 'schemaVersion' | 'end', DriverStatement>>;
  #position: DriverStatement | null = null;
  #knownSchema: unknown;
  #isInTransaction = false;

  constructor(connection: DriverConnection, resultWeightMax: number | undefined) {
    connection.exec('PRAGMA busy_timeout = 5000; PRAGMA query_only = ON');
    this.#connection = connection;
    this.#resultWeightMax = resultWeightMax;
    this.#runner = queryRunner(connection, () => {});
    this.#db = connectionOf(() => this.#runner);
    this.#control = {
      begin: prepare(connection, 'BEGIN'),
      schemaVersion: prepare(connection, 'PRAGMA schema_version'),
      end: prepare(connection, 'ROLLBACK'),
    };
  }

  answer(read: Read): Answer {
    try {
      if (!this.#isInTransaction) this.#begin();
      const results = runStatements(this.#db, read.map(pragmaAsSelect));
      return refusalOfSize(results, this.#resultWeightMax) ?? results;
    } catch (error) {
      this.#abandon();
      return describeFailure(error);
    }
  }

  /** Begins a transaction, and returns the last entry that it sees, or null if that cannot be read. */
  storedIndex(): Index | null {
    try {
      this.#begin();
      this.#position ??= prepare(this.#connection, 'SELECT log_index FROM kontiki_position');
      return Number(this.#position.get()?.log_index ?? 0);
    } catch {
      this.#abandon();
      return null;
    }
  }

  endTransaction(): void {
    if (this.#isInTransaction) this.#control.end.run();
    this.#isInTransaction = false;
  }

  /** After some errors SQLite has rolled back already. The savepoint then opens a transaction to roll back. */
  #abandon(): void {
    this.#connection.exec('SAVEPOINT kontiki; ROLLBACK');
    this.#isInTransaction = false;
  }

  #begin(): void {
    this.#control.begin.run();
    this.#isInTransaction = true;
    const schema = this.#control.schemaVersion.get()?.schema_version;
    if (schema === this.#knownSchema) return;
    // Only a statement that reads a table makes SQLite load the new schema, from which the columns are named.
    this.#connection.exec('SELECT 1 FROM sqlite_schema LIMIT 1');
    this.#runner.clearCache();
    this.#knownSchema = schema;
  }
}

function describeFailure(error: unknown): Answer {
  if (classifyError(error) === 'damage')
    return { message: messageOf(error), code: 'SQLITE_CORRUPT', rawCode: 11 };
  try {
    return failureOf(error);
  } catch {
    return { message: messageOf(error), code: 'SQLITE_IOERR', rawCode: 10 };
  }
}

/** A query may not run most pragmas, but it may select from the table of one, which cannot change a setting. */
function pragmaAsSelect([sql, values]: WireStatement): WireStatement {
  return [sql.replace(/^pragma\s+(\w+)[\s;]*$/i, 'SELECT * FROM pragma_$1'), values];
}
