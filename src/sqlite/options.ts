import { InvalidOptions } from '../common/errors.ts';
import type { ApplyMeta, QueryContext, StateMachineHooks, TimedMeta } from '../node/base/state-machine.ts';
import type { Timer } from '../node/base/timed-hooks.ts';
import { formatValue, isOptions, unknownOptions } from '../raft/option-validation.ts';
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
   * cluster activates version n. Never change or remove a step that has run. Default: one step that does nothing.
   */
  readonly migrations?: readonly SqlMigration[] | undefined;
  /** The oldest version that `apply` and `query` support, at which a new cluster starts. Default: 1. */
  readonly versionMin?: number | undefined;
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

const OPTIONS = [
  'directory',
  'connect',
  'migrations',
  'versionMin',
  'apply',
  'query',
  'timers',
  'events',
  'clusterChanged',
  'timedSince',
  'querySignal',
];

/** @throws InvalidOptions that lists every problem. */
export function validateOptions(options: SqliteOptions<never, unknown, never, unknown>): void {
  if (!isOptions(options))
    throw new InvalidOptions([`expected an object of options, found ${formatValue(options)}`]);
  const { directory, migrations = [''], versionMin = 1 } = options;
  const problems = unknownOptions(options, OPTIONS);
  const expect = (holds: boolean, name: keyof typeof options, expected: string): void => {
    if (!holds) problems.push(`${name}: expected ${expected}, found ${formatValue(options[name])}`);
  };
  expect(typeof directory === 'string' && directory !== '', 'directory', 'a path');
  for (const name of ['connect', 'apply', 'query'] as const)
    expect(typeof options[name] === 'function', name, 'a function');
  const { timers, clusterChanged } = options;
  expect(timers === undefined || typeof timers?.fire === 'function', 'timers', 'an object with fire()');
  expect(
    clusterChanged === undefined || typeof clusterChanged === 'function',
    'clusterChanged',
    'a function',
  );
  const steps: readonly unknown[] = Array.isArray(migrations) ? migrations : [];
  const areSteps =
    steps.length > 0 && steps.every((step) => typeof step === 'string' || typeof step === 'function');
  expect(areSteps, 'migrations', 'one or more SQL strings or functions in an array');
  if (areSteps) {
    const isVersion = Number.isInteger(versionMin) && versionMin >= 1 && versionMin <= steps.length;
    expect(isVersion, 'versionMin', `an integer from 1 to ${steps.length}`);
  }
  if (problems.length > 0) throw new InvalidOptions(problems);
}
