import { InvalidOptions } from '../../../common/errors.ts';
import { assertOptions } from '../../../common/option-checks.ts';
import type { ReadConsistency } from '../../../common/requests/read-options.ts';
import type { Clock } from '../../../platform/clock.ts';
import { nodeClock } from '../../../platform/system/node-clock.ts';
import {
  anInteger,
  expecting,
  formatValue,
  isOptions,
  type OptionTable,
} from '../../../raft/option-validation.ts';
import { type ParsedStatement, statementsOf } from '../../rules/sql-text.ts';
import type { Answer, WireResult, WireStatement } from '../protocol/protocol.ts';
import {
  decodeResult,
  encodeStatement,
  type InArgs,
  type InStatement,
  type IntMode,
  isQuery,
  misuse,
  type ResultSet,
  roleOf,
  SqlError,
} from '../protocol/statements.ts';
import { migrationSteps } from './client-migrations.ts';
import { ClusterLink, resultsOf, type SqlCluster } from './cluster-link.ts';
import type { DirectAccess } from './direct-line.ts';
import { DirectReads } from './direct-reads.ts';
import { DirectSteps } from './direct-steps.ts';
import { locatedInBatch, locatedInScript } from './failed-statement.ts';
import { LockHold } from './lock-hold.ts';
import { type CommandWith, PlainWrites } from './plain-writes.ts';
import { ReadGroups } from './read-groups.ts';
import { SharedCommits } from './shared-commits.ts';
import { readOnly, type SqlTransaction, Transaction } from './transaction.ts';
import { withUserSchema } from './user-schema.ts';
import { WriteGroups } from './write-groups.ts';

export interface SqlClientOptions {
  /** Default: `number`. */
  readonly intMode?: IntMode | undefined;
  /** The consistency of queries outside a transaction. Default: that of the node or client. */
  readonly consistency?: ReadConsistency | undefined;
  /** How long a write or a new transaction waits for the write lock. Default: 5,000. */
  readonly busyTimeoutMs?: number | undefined;
  /** How long a transaction may go without a call before it is rolled back. Default: twice `busyTimeoutMs`. */
  readonly idleTimeoutMs?: number | undefined;
  /** The timeout of each request to the cluster. Default: the `requestTimeoutMs` of the node or client. */
  readonly timeoutMs?: number | undefined;
  /**
   * Lets the transactions that wait in this client share a commit. A transaction may then read rows that are not committed
   * yet, so act on its results only once `commit()` or `rollback()` has resolved. See docs/guide/sql.md. Default: false.
   */
  readonly sharedCommits?: boolean | undefined;
  /** Replaces the clock, for example in a simulation. */
  readonly platform?: { readonly clock?: Clock | undefined } | undefined;
}

export type TransactionMode = 'write' | 'read' | 'deferred';

const oneOf = (...names: string[]): ReturnType<typeof expecting> =>
  expecting(names.join(' or '), (value) => names.includes(value as string));
const aMode = oneOf('write', 'read', 'deferred');
const aDuration = anInteger(1, 2 ** 30 - 1);
const BUSY_TIMEOUT_MS = 5000;

const clientOptions: OptionTable<SqlClientOptions> = {
  intMode: oneOf('number', 'bigint', 'string'),
  consistency: oneOf('linearizable', 'lease', 'local'),
  busyTimeoutMs: aDuration,
  idleTimeoutMs: aDuration,
  timeoutMs: aDuration,
  sharedCommits: expecting('true or false', (value) => typeof value === 'boolean'),
  platform: expecting('an object', isOptions),
};

/**
 * A client of `sqlDatabase`, with the interface of `@libsql/client`. See docs/guide/sql.md.
 *
 * Its calls reject with `SqlError` for an error of SQL, and otherwise with the errors of `propose` and `read`.
 */
export class SqlClient {
  readonly protocol: string = 'kontiki';
  closed = false;
  readonly #link: ClusterLink;
  readonly #options: SqlClientOptions;
  readonly #writes: PlainWrites;
  readonly #shared: SharedCommits | null;
  readonly #groups: WriteGroups;
  readonly #reads: ReadGroups;
  readonly #direct: DirectReads | null;
  readonly #steps: DirectSteps | null;
  readonly #transactions = new Set<Transaction>();

  /** @param cluster - Any member's `RaftNode`, or the result of `connect`. The client does not close it. */
  constructor(cluster: SqlCluster, options?: SqlClientOptions);
  constructor(cluster: SqlCluster, options: SqlClientOptions = {}, access?: DirectAccess) {
    if (typeof cluster?.propose !== 'function')
      throw new InvalidOptions([
        `expected a RaftNode or the result of connect(), found ${formatValue(cluster)}`,
      ]);
    assertOptions(options, clientOptions);
    this.#options = options;
    this.#link = new ClusterLink(cluster, options.platform?.clock ?? nodeClock(), options.timeoutMs);
    this.#direct = access === undefined ? null : new DirectReads(this.#link, access);
    this.#reads = new ReadGroups(this.#link, this.#direct);
    this.#writes = new PlainWrites(this.#link, options.busyTimeoutMs ?? BUSY_TIMEOUT_MS);
    this.#shared = options.sharedCommits ? new SharedCommits(this.#link, this.#writes) : null;
    this.#steps = access === undefined ? null : new DirectSteps(this.#link, access);
    this.#groups = new WriteGroups(this.#link.clock, (statements) =>
      this.#writes.propose((ticket) => ['each', ticket, statements]),
    );
  }

  /** Runs one statement. A query runs in a query process, and a write is applied exactly once. */
  async execute(statement: InStatement, args?: InArgs): Promise<ResultSet> {
    const encoded = encodeStatement(statement, args);
    if (roleOf(encoded[0]) === 'connection')
      throw misuse(
        'foreign keys can be off only within one call: use migrate(), batch() or executeMultiple(). ' +
          'For Payload and drizzle-kit, see examples/payload/README.md',
      );
    if (roleOf(encoded[0]) === 'savepoint') throw misuse('a savepoint needs transaction() or batch()');
    this.#assertOpen();
    const grouping = this.#groups.add(encoded);
    const grouped = grouping && (await grouping);
    if (grouped !== null) return decodeResult(grouped, this.#options.intMode ?? 'number');
    try {
      return (await this.#run([encoded], Object(statement).consistency))[0] as ResultSet;
    } catch (error) {
      throw locatedInBatch(error, [encoded]);
    }
  }

  /** Runs the statements atomically. */
  async batch(
    statements: readonly (InStatement | readonly [string, InArgs?])[],
    mode: TransactionMode = 'deferred',
  ): Promise<ResultSet[]> {
    const encoded = statements.map((statement) => encodeStatement(statement));
    const write = isReadMode(mode) ? encoded.findIndex(([sql]) => !isQuery(sql)) : -1;
    if (write >= 0) throw locatedInBatch(readOnly(), encoded, write);
    return this.#run(encoded).catch((error: unknown) => Promise.reject(locatedInBatch(error, encoded)));
  }

  /** Runs the statements atomically, with foreign keys off. A migration that Drizzle has recorded is left out. */
  async migrate(statements: readonly InStatement[]): Promise<ResultSet[]> {
    const encoded = statements.map((statement) => encodeStatement(statement));
    try {
      const steps = migrationSteps(encoded);
      return statements.length === 0 ? [] : await this.#write((ticket) => ['migrate', ticket, steps]);
    } catch (error) {
      throw locatedInBatch(error, encoded);
    }
  }

  /** Runs a script, such as a dump, atomically as one command. If it only reads, it runs as a query does. */
  async executeMultiple(sql: string): Promise<void> {
    // Blank lines at the start count toward the line that an error names. The codec refuses a byte order mark there.
    const script =
      typeof sql === 'string'
        ? sql.replace(/^\s+/, (space) => space.replace(/[^\n]/g, ''))
        : encodeStatement(sql)[0];
    const queries = queriesIn(script);
    try {
      if (queries === null) await this.#write((ticket) => ['write', ticket, [[script, null]]]);
      else await this.#run(queries.map(({ text }) => [text, []]));
    } catch (error) {
      throw locatedInScript(
        error,
        script,
        queries?.map(({ start }) => start),
      );
    }
  }

  /** Begins an interactive transaction, once it has the write lock. Every mode takes that lock. */
  async transaction(mode: TransactionMode = 'write'): Promise<SqlTransaction> {
    const isReadOnly = isReadMode(mode);
    this.#assertOpen();
    const {
      intMode = 'number',
      busyTimeoutMs = BUSY_TIMEOUT_MS,
      idleTimeoutMs = 2 * busyTimeoutMs,
    } = this.#options;
    this.#groups.flush();
    const deadline = this.#link.clock.now() + busyTimeoutMs;
    const hold =
      this.#shared === null
        ? new LockHold(this.#link, await this.#link.lock(true, deadline), this.#writes)
        : await this.#shared.wait(deadline);
    const onEnded = (): void => void this.#transactions.delete(transaction);
    const settings = { intMode, idleTimeoutMs, isReadOnly, direct: this.#steps, onEnded };
    const transaction = new Transaction(this.#link, hold, settings);
    this.#transactions.add(transaction);
    if (this.closed) transaction.close();
    return transaction;
  }

  /** Does nothing. It exists for libSQL's embedded replicas. */
  async sync(): Promise<undefined> {}

  /** Rolls back the open transactions, and refuses later calls. */
  close(): void {
    this.closed = true;
    this.#groups.flush();
    for (const transaction of this.#transactions) transaction.close();
    this.#direct?.close();
    this.#steps?.close();
    this.#link.close();
  }

  /** Undoes `close`. */
  reconnect(): void {
    this.closed = false;
  }

  async #run(statements: WireStatement[], consistency = this.#options.consistency): Promise<ResultSet[]> {
    const control = statements.findIndex(([sql]) => roleOf(sql) === 'transaction');
    if (control >= 0)
      throw misuse(
        'each call is a transaction of its own: use transaction() or batch() instead of BEGIN',
        control,
      );
    if (!statements.every(([sql]) => isQuery(sql)))
      return this.#write((ticket) => ['write', ticket, statements]);
    this.#assertOpen();
    const answer =
      statements.length === 1
        ? this.#reads.read(withUserSchema(statements[0] as WireStatement), consistency)
        : this.#link.read<Answer>(['read', null, statements.map(withUserSchema)], { consistency });
    return this.#decode(resultsOf(await answer));
  }

  async #write(commandWith: CommandWith): Promise<ResultSet[]> {
    this.#assertOpen();
    this.#groups.flush();
    return this.#decode(await this.#groups.track(this.#writes.propose<WireResult[]>(commandWith)));
  }

  #decode(results: readonly WireResult[]): ResultSet[] {
    return results.map((result) => decodeResult(result, this.#options.intMode ?? 'number'));
  }

  #assertOpen(): void {
    if (this.closed) throw new SqlError({ code: 'CLIENT_CLOSED', message: 'the client is closed' });
  }
}

/** The constructor with the parameter that its public signature leaves out. */
export const DirectSqlClient: new (
  cluster: SqlCluster,
  options: SqlClientOptions,
  access?: DirectAccess,
) => SqlClient = SqlClient;

function isReadMode(mode: TransactionMode): boolean {
  const [problem] = aMode('mode', mode, null);
  if (problem !== undefined) throw new RangeError(problem);
  return mode === 'read';
}

/** Returns the statements of a script that only reads, and null for any other. */
function queriesIn(script: string): ParsedStatement[] | null {
  const queries: ParsedStatement[] = [];
  for (const statement of statementsOf(script)) {
    if (!isQuery(statement.text)) return null;
    queries.push(statement);
  }
  return queries;
}
