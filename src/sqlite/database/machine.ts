import { CommandRefused } from '../../common/errors.ts';
import { assertOptions } from '../../common/option-checks.ts';
import { type MigrationHooks, migrationHooks } from '../../node/base/migrations.ts';
import type { Persistence } from '../../node/base/persistence.ts';
import {
  type ApplyMeta,
  hooks,
  type QueryContext,
  type RestoreMeta,
  type Stamp,
  type StateMachineHooks,
} from '../../node/base/state-machine.ts';
import type { Clock } from '../../platform/clock.ts';
import { sha256 } from '../../platform/digest.ts';
import { nodeClock } from '../../platform/node-clock.ts';
import { onAbort } from '../../platform/on-abort.ts';
import { anInteger, expecting, isText, type OptionTable } from '../../raft/option-validation.ts';
import type { SqlConnection } from '../connection.ts';
import type { Connect } from '../driver.ts';
import { FORMATS } from '../files/library-state.ts';
import type { Speculation } from '../open-state.ts';
import { type SqliteOptions, sqliteOptions } from '../options.ts';
import { Sqlite, type SqlitePlatform, type SqliteStateMachine } from '../state-machine.ts';
import { DEFAULT_DRIVER, loadDriver } from './driver-module.ts';
import type { Answer, SqlCommand, SqlQuery, Ticket, TransactionWrite, WireResult } from './protocol.ts';
import { ROW_CHANGE } from './protocol.ts';
import { type PoolSettings, QueryPool } from './query-pool.ts';
import {
  failureOf,
  isStatement,
  NO_RESULT,
  runLookup,
  runStatement,
  runStatements,
} from './run-statements.ts';
import { isQuery } from './statements.ts';
import { WriteLock } from './write-lock.ts';

export interface SqlDatabaseOptions
  extends Pick<SqliteOptions<never, unknown, never, unknown>, 'directory' | 'migrations'> {
  /**
   * The name or absolute path of the driver's module: `node:sqlite` (the default), `better-sqlite3`, or your own
   * module that exports `connect(path)`, for example to define SQL functions. Query processes load it too.
   */
  readonly driver?: string | undefined;
  /** How long a query may run before its process is killed. Default: 5,000. */
  readonly queryTimeoutMs?: number | undefined;
  /** The most query processes, each of which runs one query at a time. Default: 4. */
  readonly queryProcessesMax?: number | undefined;
}

const databaseOptions: OptionTable<SqlDatabaseOptions> = {
  directory: sqliteOptions.directory as never,
  migrations: sqliteOptions.migrations as never,
  driver: expecting('the name or path of a module', isText),
  queryTimeoutMs: anInteger(1, 2 ** 31 - 1),
  queryProcessesMax: anInteger(1),
};

export type SqlDatabase = SqliteStateMachine<SqlCommand, unknown, SqlQuery, unknown>;

/**
 * Returns a state machine that is an SQL database. Use it through a `SqlClient`. See docs/guide/sql.md.
 *
 * @throws InvalidOptions if an option is invalid, or the driver cannot be loaded.
 */
export function sqlDatabase(options: SqlDatabaseOptions): SqlDatabase {
  return sqlDatabaseOn({}, options);
}

/** Like `sqlDatabase`, but on another platform. */
export function sqlDatabaseOn(platform: DatabasePlatform, options: SqlDatabaseOptions): SqlDatabase {
  assertOptions(options, databaseOptions);
  return new Database(options, platform);
}

type Work = (db: SqlConnection) => unknown;
type Of<Union, Kind> = Extract<Union, readonly [Kind, ...unknown[]]>;

/** The writes of a transaction. The first `applied` are in `speculation`, and repeating them has taken `replayMs`. */
interface Served {
  readonly ticket: Ticket;
  readonly writes: TransactionWrite[];
  speculation?: Speculation;
  applied: number;
  replayMs: number;
}

/**
 * Each renewal of a ticket rolls the speculation back. Once repeating it takes as long as the time between renewals,
 * the transaction makes almost no progress, and without this limit it would keep the write lock for hours.
 */
const REPLAY_MS_MAX = 5000;

/** The parts that a simulation replaces. */
export interface DatabasePlatform extends SqlitePlatform {
  readonly connect?: Connect;
  readonly fork?: PoolSettings['fork'];
}

export class Database implements SqlDatabase {
  readonly [hooks]: StateMachineHooks;
  readonly #sqlite: Sqlite<Work, unknown, Work, unknown>;
  readonly #pool: QueryPool;
  readonly #clock: Clock;
  /** The checks of the queries that wait. They are called after each commit and restore. */
  readonly #waits = new Set<() => void>();
  #loaded: { readonly state: unknown; readonly lock: WriteLock } | null = null;
  /** The transaction that this replica has served last. */
  #served: Served | null = null;

  constructor(options: SqlDatabaseOptions, platform: DatabasePlatform = {}) {
    const { directory, migrations, driver = DEFAULT_DRIVER } = options;
    this.#sqlite = new Sqlite(
      {
        directory,
        migrations,
        connect: platform.connect ?? loadDriver(driver),
        rules: 2,
        startAtLatest: true,
        mayHaveJournal: true,
        apply: (db, work) => work(db),
        query: (db, work) => work(db),
      },
      platform,
    );
    this.#clock = platform.clock ?? nodeClock();
    this.#pool = new QueryPool({
      driver,
      path: this.#sqlite.path,
      processesMax: options.queryProcessesMax ?? 4,
      timeoutMs: options.queryTimeoutMs ?? 5000,
      clock: this.#clock,
      fork: platform.fork,
    });
    const inner = this.#sqlite[hooks];
    const persistence = inner.persistence as Required<Persistence>;
    const { migrator } = this.#sqlite;
    const journal: MigrationHooks = {
      attach: () => migrator.attach(),
      view: () => migrator.view(),
      prepare: (version, stamp) => migrator.prepare(version, stamp),
      store: (part) => migrator.store(part),
      activate: async (activation) => {
        const before = this.#sqlite.state.version;
        await migrator.activate(activation);
        if (this.#sqlite.state.version > before) this.#endTransactions();
      },
    };
    this[hooks] = {
      ...inner,
      ...{ [migrationHooks]: journal },
      migrate: (migration) => {
        inner.migrate?.(migration);
        this.#endTransactions();
      },
      querySignal: true,
      // Only the statements of a transaction can block the replica's thread.
      longQueries: (query) => query?.[0] === 'step',
      persistence: {
        ...persistence,
        commit: (commit) => {
          const checkpoint = persistence.commit(commit);
          for (const check of this.#waits) check();
          return checkpoint;
        },
        discard: () => this.#pool.stop().then(persistence.discard),
        quarantine: () => this.#pool.stop().then(persistence.quarantine),
        close: () => this.#pool.stop().then(persistence.close),
      },
    };
  }

  get sqliteVersion(): string | null {
    return this.#sqlite.sqliteVersion;
  }

  apply(command: SqlCommand, meta: ApplyMeta): unknown {
    if (!isCommand(command))
      throw new CommandRefused('the command is not one of sqlDatabase: use a SqlClient');
    const [lock, stamp] = [this.#lock, meta.stamp as Stamp];
    lock.renew(command[1], stamp);
    try {
      return this.#execute(command, meta, lock);
    } finally {
      if (command[0] !== 'renew') lock.leave(command[1]);
      // A transaction that gets the lock here must not repeat the random values of this command's statements.
      this.#saveLock(command[0] === 'each' ? stampAt(stamp, -1) : stamp);
    }
  }

  #execute(command: SqlCommand, meta: ApplyMeta, lock: WriteLock): unknown {
    const stamp = meta.stamp as Stamp;
    const { commandFormat } = this.#sqlite.migrator;
    switch (command[0]) {
      case 'lock': {
        // The seed tells this ticket from one at the same index in a cluster that was restored from a backup.
        const ticket = `${meta.index}.${stamp.seed.slice(0, 12)}`;
        lock.join(ticket, command[1], stamp);
        return [ticket, lock.isGranted(ticket)];
      }
      case 'write':
        return lock.isHeldByTransaction
          ? null
          : this.#sqlite.apply((db) => runStatements(db, command[2], commandFormat), meta);
      case 'migrate':
        return lock.isHeldByTransaction
          ? null
          : this.#sqlite.apply((db) => migrate(db, command[2], commandFormat), meta);
      case 'each':
        if (lock.isHeldByTransaction) return null;
        return command[2].map((statement, position) => {
          try {
            return this.#sqlite.apply((db) => runStatement(db, statement), {
              ...meta,
              stamp: stampAt(stamp, position),
            });
          } catch (error) {
            return failureOf(error);
          }
        });
      case 'commit': {
        const granted = lock.stampOf(command[1]);
        if (granted === undefined) return null;
        return this.#sqlite.apply((db) => {
          for (const [position, write] of command[2].entries()) {
            this.#sqlite.useStamp(stampAt(granted, position));
            replay(db, write);
          }
          return [];
        }, meta);
      }
      default:
        return null;
    }
  }

  query(query: SqlQuery, context?: QueryContext): unknown {
    const [kind, ticket] = Array.isArray(query) ? query : [];
    if (kind === 'wait') return this.#wait(ticket as Ticket, context?.signal);
    if (kind === 'step' && isStatement(query[2])) return this.#step(query as never);
    if (kind === 'read' && isListOf(query[2], isStatement)) return this.#read(query as never, context);
    throw new TypeError('the query is not one of sqlDatabase: use a SqlClient');
  }

  snapshot(): AsyncIterable<Uint8Array> {
    return this.#sqlite.snapshot();
  }

  async restore(chunks: AsyncIterable<Uint8Array>, meta?: RestoreMeta): Promise<void> {
    await this.#pool.stop();
    await this.#sqlite.restore(chunks, meta);
    for (const check of this.#waits) check();
  }

  get #lock(): WriteLock {
    const { state } = this.#sqlite;
    if (this.#loaded?.state !== state) this.#loaded = { state, lock: new WriteLock(state.database.writer) };
    return this.#loaded.lock;
  }

  /** A transaction's writes must not replay on a schema that it has not seen. */
  #endTransactions(): void {
    this.#lock.clear();
    this.#saveLock(undefined);
  }

  #saveLock(stamp: Stamp | undefined): void {
    const lock = this.#lock;
    if (!lock.isChanged) return;
    this.#sqlite.state.writeOwn((writer) => lock.save(writer, stamp));
    if (this.#served !== null && lock.stampOf(this.#served.ticket) === undefined) this.#served = null;
  }

  /** Resolves once the condition holds for a committed state. It stays pending if the caller gives up. */
  #until(condition: () => boolean, signal: AbortSignal | undefined): Promise<void> {
    return new Promise((resolve) => {
      const check = (): void => {
        if (condition() && this.#waits.delete(check)) resolve();
      };
      this.#waits.add(check);
      onAbort(signal, () => this.#waits.delete(check));
      check();
    });
  }

  async #wait(ticket: Ticket, signal: AbortSignal | undefined): Promise<boolean> {
    let isGranted: boolean | null = false;
    await this.#until(() => {
      isGranted = this.#lock.isGranted(ticket);
      return isGranted !== false;
    }, signal);
    return Boolean(isGranted);
  }

  async #read([, ticket, statements]: Of<SqlQuery, 'read'>, context?: QueryContext): Promise<Answer | null> {
    // A new cluster runs its migrations once all its members have answered, and may serve reads before that.
    const isCreated = (): boolean => {
      const { format } = this.#sqlite.state.library;
      return format === FORMATS.secondRules || format === FORMATS.secondCommands;
    };
    if (!isCreated()) await this.#until(isCreated, context?.signal);
    const [{ state }, lock] = [this.#sqlite, this.#lock];
    state.assertSound();
    if (ticket !== null && lock.stampOf(ticket) === undefined) return null;
    // All writes wait for a transaction, and asking a process, or even starting one, costs far more than a lookup.
    const [only] = ticket !== null && statements.length === 1 ? statements : [];
    const found = only && (this.#sqlite.query((db) => runLookup(db, only)) as WireResult | null);
    if (found) return [found];
    const answer = await this.#pool.run(statements, ticket !== null, context?.signal);
    if ('rawCode' in answer && answer.rawCode === 11)
      state.onReadError(Object.assign(new Error(answer.message), { errcode: 11 }));
    // The process may have seen later commands. None of them ran SQL if the ticket still has the lock.
    return ticket !== null && lock.stampOf(ticket) === undefined ? null : answer;
  }

  /** Continues the speculation, or builds it again if the replica has rolled it back to apply an entry. */
  #step([, ticket, statement, position, writes]: Of<SqlQuery, 'step'>): Answer | 'unknown' | null {
    const granted = this.#lock.stampOf(ticket);
    if (granted === undefined) return null;
    if (writes !== null || position === 0)
      this.#served = { ticket, writes: [...(writes ?? [])], applied: 0, replayMs: 0 };
    const served = this.#served;
    // A statement that was resent finds itself among the writes, and so starts again too.
    if (served?.ticket !== ticket || served.writes.length !== position) return 'unknown';
    if (served.speculation?.isOpen !== true) {
      // A `Failure` would not end the transaction, whose commit would then run this statement after all.
      if (served.replayMs > REPLAY_MS_MAX)
        throw new Error(
          `the transaction is too large, because its ${position} writes must be repeated after each log entry: use batch(), or several transactions`,
        );
      [served.speculation, served.applied] = [this.#sqlite.speculate(), 0];
    }
    const { speculation } = served;
    const start = this.#clock.now();
    for (; served.applied < position; served.applied += 1) {
      const write = served.writes[served.applied] as TransactionWrite;
      speculation.run(stampAt(granted, served.applied), (db) => replay(db, write));
    }
    served.replayMs += this.#clock.now() - start;
    const isRead = isQuery(statement[0]);
    const run = (db: SqlConnection): Answer => [runStatement(db, statement)];
    let answer: Answer;
    try {
      answer = isRead ? speculation.read(run) : speculation.run(stampAt(granted, position), run);
    } catch (error) {
      answer = failureOf(error);
    }
    if (!isRead) served.applied = served.writes.push([statement, 'code' in answer]);
    return answer;
  }
}

/** Gives each write of a transaction or group its own seed. */
function stampAt({ time, seed }: Stamp, position: number): Stamp {
  const hash = sha256();
  hash.update(Buffer.from(`${seed} ${position}`));
  return { time, seed: hash.finish() };
}

function replay(db: SqlConnection, [statement, hasFailed]: TransactionWrite): void {
  try {
    runStatement(db, statement);
  } catch (error) {
    if (!hasFailed || !(error instanceof CommandRefused)) throw error;
  }
}

function migrate(
  db: SqlConnection,
  steps: Of<SqlCommand, 'migrate'>[2],
  commandFormat: number,
): WireResult[] {
  db.exec('PRAGMA foreign_keys = OFF');
  let count = 0;
  return steps.flatMap(([statements, unless]) => {
    // In format 1, a failure counts the statements from the beginning of its step.
    const firstIndex = commandFormat === 1 ? 0 : count;
    count += statements.length;
    return unless !== null && runStatement(db, unless)[2].length > 0
      ? statements.map(() => NO_RESULT)
      : runStatements(db, statements, commandFormat, firstIndex);
  });
}

function isCommand(command: unknown): boolean {
  const [kind, first, list] = Array.isArray(command) ? command : [];
  if (kind === 'write') return isListOf(list, isStatement);
  // Any other statement could turn foreign keys off, which is not possible in the middle of an entry.
  if (kind === 'each')
    return isListOf(list, (each) => isStatement(each) && each[1] !== null && ROW_CHANGE.test(each[0]));
  if (kind === 'commit') return isListOf(list, (write) => Array.isArray(write) && isStatement(write[0]));
  if (kind !== 'migrate')
    return kind === 'lock' ? typeof first === 'boolean' : kind === 'renew' || kind === 'unlock';
  return isListOf(
    list,
    (step) =>
      Array.isArray(step) && isListOf(step[0], isStatement) && (step[1] === null || isStatement(step[1])),
  );
}

function isListOf(list: unknown, isItem: (item: unknown) => boolean): boolean {
  return Array.isArray(list) && list.every(isItem);
}
