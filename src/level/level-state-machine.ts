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
import { sha256 } from '../platform/digest.ts';
import { CheckedDatabase, type LevelDatabase } from './checked-database.ts';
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

/**
 * Creates a state machine that keeps its state in a Level database. Create one for each `RaftNode.open`.
 *
 * @throws InvalidOptions if an option is missing, or if the database's iterators do not read from snapshots.
 */
export function levelStateMachine<Key, Value, Command, Result, Query, Answer>(
  options: LevelStateMachineOptions<Key, Value, Command, Result, Query, Answer>,
): Required<StateMachine<Command, Result, Query, Answer>> {
  validate(options);
  const { versions, events, timedSince, timers } = options;
  const database = new CheckedDatabase(options.database as LevelDatabase<unknown, unknown>);
  const store = new LevelStore(database, removalOf(database, options.destroy?.bind(options)));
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

async function digestOf(chunks: AsyncIterable<Uint8Array>): Promise<string> {
  const digest = sha256();
  for await (const chunk of chunks) digest.update(chunk);
  return digest.finish();
}

const OPTIONAL_FUNCTIONS = ['migrate', 'clusterChanged', 'destroy'];
const OPTIONS = [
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
  const { supports } = Object(given.database) as Partial<LevelDatabase<unknown, unknown>>;
  const problems = ['apply', 'query', ...OPTIONAL_FUNCTIONS.filter((name) => given[name] !== undefined)]
    .filter((name) => typeof given[name] !== 'function')
    .map((name) => `${name} must be a function`);
  if (given.timers !== undefined && typeof Object(given.timers).fire !== 'function')
    problems.push('timers must be an object with fire()');
  for (const name of Object.keys(given))
    if (!OPTIONS.includes(name))
      problems.push(`${name}: no such option; valid options are ${OPTIONS.join(', ')}`);
  if (supports?.implicitSnapshots !== true)
    problems.push(
      'database must be an abstract-level database, version 3 or later, with `supports.implicitSnapshots`',
    );
  if (problems.length > 0) throw new InvalidOptions(problems);
}
