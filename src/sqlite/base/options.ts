import type { ApplyMeta, QueryContext, StateMachineHooks, TimedMeta } from '../../node/base/state-machine.ts';
import type { Timer } from '../../node/base/timed-hooks.ts';
import {
  aFunction,
  anInteger,
  expecting,
  isText,
  type OptionTable,
  required,
  unchecked,
} from '../../raft/option-validation.ts';
import type { SqlConnection } from './connection.ts';
import type { Connect } from './driver.ts';

/** SQL text, or a synchronous function that runs SQL. It is subject to the same rules as a command. */
export type SqlMigration = string | ((db: SqlConnection) => void);

export interface SqliteOptions<Command, Result, Query, Answer>
  extends Pick<StateMachineHooks, 'events' | 'timedSince' | 'querySignal'> {
  /** The directory for the database's files. Every replica needs its own, apart from that of its storage. */
  readonly directory: string;
  /**
   * Opens a new connection, for example `(path) => new DatabaseSync(path)`. It is called several times, also with
   * `:memory:`. Define your own SQL functions here; they must be deterministic.
   */
  readonly connect: Connect;
  /**
   * The steps that build the schema. The first creates version 1 of the state machine, and step n runs when the
   * cluster activates version n. Add new steps at the end. It can also be the path or URL of a folder, which is read
   * as by `readMigrations`. Default: one step that does nothing.
   */
  readonly migrations?: string | URL | readonly SqlMigration[] | undefined;
  /** The oldest version that `apply` and `query` support, at which a new cluster starts. Default: 1. */
  readonly versionMin?: number | undefined;
  /** If true, a new cluster starts with all the migrations that every member has. Default: false. */
  readonly startAtLatest?: boolean | undefined;
  /**
   * The rules for the SQL of commands. With 1, this replica supports only the first. With 2, commands wait until every
   * member supports the second. By default, a new cluster starts with the second rules if all its members support them.
   */
  readonly rules?: 1 | 2 | undefined;
  /**
   * Applies one command atomically. It must be synchronous and deterministic. If it throws `CommandRefused`, as
   * `db` does for a violated constraint, its changes are undone. Any other error stops the replica.
   */
  apply(db: SqlConnection, command: Command, meta: ApplyMeta): Result;
  /**
   * Answers a query on a connection that cannot write. After an `await`, it sees later commands.
   *
   * @param context - Present only with the option `querySignal`.
   */
  query(db: SqlConnection, query: Query, context?: QueryContext): Answer | Promise<Answer>;
  /** The hook `timers`, with the connection as the first argument. `fire` must be synchronous. */
  readonly timers?: { fire(db: SqlConnection, timer: Timer, meta: TimedMeta): void };
  /** The hook `clusterChanged`, with the connection as the first argument. It must be synchronous. */
  clusterChanged?(db: SqlConnection, meta: TimedMeta): void;
}

export const sqliteOptions: OptionTable<SqliteOptions<never, unknown, never, unknown>> = {
  directory: required(expecting('a path', isText)),
  connect: required(aFunction),
  apply: required(aFunction),
  query: required(aFunction),
  timers: expecting('an object with fire()', (timers) => typeof Object(timers).fire === 'function'),
  clusterChanged: aFunction,
  migrations: expecting(
    'one or more SQL strings or functions in an array, or a folder',
    (value) => isFolder(value) || areMigrations(value),
  ),
  versionMin: (name, version, { migrations = [''] }) =>
    anInteger(1, areMigrations(migrations) ? migrations.length : undefined)(name, version, null),
  rules: anInteger(1, 2),
  startAtLatest: expecting('true or false', (value) => typeof value === 'boolean'),
  // The node validates these hooks.
  events: unchecked,
  timedSince: unchecked,
  querySignal: unchecked,
};

/** Jest has a URL class of its own, so `instanceof` is not enough. */
export function isFolder(value: unknown): value is string | URL {
  return isText(value) || isText(Object(value).href);
}

function areMigrations(steps: unknown): steps is readonly SqlMigration[] {
  const isStep = (step: unknown): boolean => typeof step === 'string' || typeof step === 'function';
  return Array.isArray(steps) && steps.length > 0 && steps.every(isStep);
}
