import { resolve } from 'node:path';
import type { AbstractDatabaseOptions } from 'abstract-level';
import { InvalidOptions } from '../common/errors.ts';
import {
  type ApplyMeta,
  hooks,
  type Migration,
  type StateMachine,
  type StateMachineHooks,
  type TimedMeta,
} from '../node/base/state-machine.ts';
import type { Timer } from '../node/base/timed-hooks.ts';
import { sha256 } from '../platform/bytes/digest.ts';
import { labHooks } from '../platform/lab-hooks.ts';
import { type AnyLevel, CheckedDatabase, type LevelDatabase } from './checked-database.ts';
import { createLevel, directoryOf, guardTables } from './level-files.ts';
import { LevelStore } from './level-store.ts';
import { removalOf } from './removal.ts';
import { decodeSnapshot, encodeSnapshot } from './snapshot-format.ts';
import { type LevelReader, type LevelTransaction, Transaction } from './transaction.ts';

export interface LevelStateMachineOptions<Key, Value, Command, Result, Query, Answer>
  extends Pick<StateMachineHooks, 'versions' | 'events' | 'timedSince'> {
  // With the whole type, TypeScript would infer from `get` that an inline `new Level(path)` has undefined values.
  /** A database or sublevel that nothing else uses. The state machine opens and closes it. */
  readonly database: Pick<LevelDatabase<Key, Value>, 'keyEncoding' | 'valueEncoding' | 'supports' | 'put'>;
  /** Applies one command. If it throws, for example `CommandRefused`, none of its changes are kept. */
  apply(db: LevelTransaction<Key, Value>, command: Command, meta: ApplyMeta): Result | Promise<Result>;
  /** Answers a query. Commands that are applied meanwhile are not visible to it. */
  query(db: LevelReader<Key, Value>, query: Query): Answer | Promise<Answer>;
  /**
   * Converts the data to the next version. Its changes are held in memory, and stored in one batch. The leader first
   * calls it with `migration.isTrial`, and drops those changes.
   */
  migrate?(db: LevelTransaction<Key, Value>, migration: Migration): void | Promise<void>;
  /** The hook `timers`, with a transaction as the first argument. */
  readonly timers?: {
    fire(db: LevelTransaction<Key, Value>, timer: Timer, meta: TimedMeta): void | Promise<void>;
  };
  /** The hook `clusterChanged`, with a transaction as the first argument. */
  clusterChanged?(db: LevelTransaction<Key, Value>, meta: TimedMeta): void | Promise<void>;
  /**
   * Deletes the files of the closed database, so that a corrupt one can be rebuilt. Default: the static `destroy`
   * of the database's class, if it has one.
   */
  destroy?(): Promise<void>;
}

/** The alternative to `database`, with which the state machine creates a LevelDB database itself. */
interface InDirectory<Key, Value>
  extends Pick<AbstractDatabaseOptions<Key, Value>, 'keyEncoding' | 'valueEncoding'> {
  /** A directory that nothing else uses. It is created if it is missing. */
  readonly directory: string;
  readonly database?: undefined;
}

/**
 * Creates a state machine that keeps its state in a Level database. Create one for each `RaftNode.open`.
 *
 * @throws InvalidOptions if an option is missing, or if the database's iterators do not read from snapshots.
 */
export function levelStateMachine<Key, Value, Command, Result, Query, Answer>(
  options:
    | LevelStateMachineOptions<Key, Value, Command, Result, Query, Answer>
    | (Omit<LevelStateMachineOptions<Key, Value, Command, Result, Query, Answer>, 'database'> &
        InDirectory<Key, Value>),
): Required<StateMachine<Command, Result, Query, Answer>> {
  validate(options);
  const { versions, events, timedSince, timers } = options;
  const [database, directory] =
    options.database === undefined ? ownDatabase(options) : givenDatabase(options.database as AnyLevel);
  const removal = removalOf(database, directory, options.destroy?.bind(options));
  const store = new LevelStore(database, removal, options.database === undefined ? directory : null);
  const change = <T>(work: (db: LevelTransaction<Key, Value>) => T | Promise<T>): Promise<T> =>
    new Transaction<Key, Value>(store).run(work);
  const snapshot = (): AsyncIterable<Uint8Array> =>
    encodeSnapshot(database.scan(store.data), store.data.gte.length);
  return {
    apply: (command, meta) => change((db) => options.apply(db, command, meta)),
    query: (query) =>
      store.withView((snapshot) =>
        new Transaction<Key, Value>({ database, data: store.data, snapshot }).run((db) =>
          options.query(db, query),
        ),
      ),
    snapshot,
    async restore(chunks, meta) {
      if (meta?.position === undefined || meta.records === undefined)
        throw new TypeError(
          'restore() of a persistent state machine needs `meta.position` and `meta.records`',
        );
      await store.restore(decodeSnapshot(chunks), { position: meta.position, records: meta.records });
    },
    [hooks]: {
      persistence: store,
      digest: () => digestOf(snapshot()),
      digestIsConcurrent: true,
      ...(versions && { versions }),
      ...(options.migrate && {
        migrate: (migration) => change((db) => options.migrate?.(db, migration)),
        async tryMigrate(whole) {
          const base = { database, data: store.data, uncommitted: new Map(store.uncommitted) };
          for (let from = whole.from; from < whole.to; from += 1)
            await new Transaction<Key, Value>(base).run((db) =>
              options.migrate?.(db, { ...whole, from, to: from + 1 }),
            );
        },
      }),
      ...(timers && { timers: { fire: (timer, meta) => change((db) => timers.fire(db, timer, meta)) } }),
      ...(events && { events }),
      ...(options.clusterChanged && {
        clusterChanged: (meta) => change((db) => options.clusterChanged?.(db, meta)),
      }),
      ...(timedSince !== undefined && { timedSince }),
    },
  };
}

function ownDatabase<Key, Value>(options: InDirectory<Key, Value>): [CheckedDatabase, directory: string] {
  const { keyEncoding, valueEncoding } = options;
  const directory = resolve(options.directory);
  labHooks()?.checkPath('state machine', directory);
  return [new CheckedDatabase(() => createLevel(directory, { keyEncoding, valueEncoding })), directory];
}

function givenDatabase(level: AnyLevel): [CheckedDatabase, directory: string | null] {
  const directory = directoryOf(level);
  if (directory !== null) labHooks()?.checkPath('state machine', directory);
  return [new CheckedDatabase(guardTables(level)), directory];
}

async function digestOf(chunks: AsyncIterable<Uint8Array>): Promise<string> {
  const digest = sha256();
  for await (const chunk of chunks) digest.update(chunk);
  return digest.finish();
}

const OPTIONAL_FUNCTIONS = ['migrate', 'clusterChanged', 'destroy'];
const DIRECTORY_OPTIONS = ['directory', 'keyEncoding', 'valueEncoding'];
const OPTIONS = [
  ...DIRECTORY_OPTIONS,
  'database',
  'apply',
  'query',
  'versions',
  'timers',
  'events',
  'timedSince',
  ...OPTIONAL_FUNCTIONS,
];

/** The node cannot check the hooks, because it sees only their wrappers. An invalid one would stop every replica. */
function validate(options: unknown): void {
  const given: Record<string, unknown> = Object(options);
  const problems = ['apply', 'query', ...OPTIONAL_FUNCTIONS.filter((name) => given[name] !== undefined)]
    .filter((name) => typeof given[name] !== 'function')
    .map((name) => `${name} must be a function`);
  if (given.timers !== undefined && typeof Object(given.timers).fire !== 'function')
    problems.push('timers must be an object with fire()');
  for (const name of Object.keys(given))
    if (!OPTIONS.includes(name))
      problems.push(`${name}: no such option; valid options are ${OPTIONS.join(', ')}`);
  problems.push(...databaseProblems(given));
  if (problems.length > 0) throw new InvalidOptions(problems);
}

function databaseProblems(given: Record<string, unknown>): string[] {
  const { database, directory } = given;
  if (database === undefined && directory !== undefined)
    return typeof directory === 'string' && directory !== '' ? [] : ['directory must be a path'];
  if (Object(database).supports?.implicitSnapshots !== true)
    return [
      'database must be an abstract-level database, version 3 or later, with `supports.implicitSnapshots`; or pass `directory` instead',
    ];
  return DIRECTORY_OPTIONS.filter((name) => given[name] !== undefined).map(
    (name) => `${name} cannot be combined with database`,
  );
}
