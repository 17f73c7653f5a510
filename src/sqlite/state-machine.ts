import { resolve } from 'node:path';
import { CommandRefused, StateDamaged } from '../common/errors.ts';
import { assertOptions } from '../common/option-checks.ts';
import type { StoredState } from '../node/base/persistence.ts';
import {
  type ApplyMeta,
  hooks,
  type Migration,
  type QueryContext,
  type RestoreMeta,
  type Stamp,
  type StampHooks,
  type StateMachine,
  type StateMachineHooks,
} from '../node/base/state-machine.ts';
import { deriveStamp } from '../node/state/time/stamp-table.ts';
import type { Clock } from '../platform/clock.ts';
import type { Disk } from '../platform/disk.ts';
import { nodeDisk } from '../platform/files/node-disk.ts';
import { nodeClock } from '../platform/node-clock.ts';
import { isPromiseLike } from '../platform/promise-like.ts';
import { messageOf } from '../platform/thrown-value.ts';
import { connectionOf, type SqlConnection } from './connection.ts';
import { classifyError, prepare } from './driver.ts';
import { type DriverProbe, probeDriver } from './driver-probe.ts';
import { FORMATS, LibraryState } from './files/library-state.ts';
import { hasRows, logicalDigest } from './files/logical-digest.ts';
import { StateDirectory } from './files/state-directory.ts';
import { WalDatabase } from './files/wal-database.ts';
import { checkSteps, runStep } from './migrations/run-step.ts';
import { OpenState, PROVISIONAL_STAMP, type Speculation } from './open-state.ts';
import { type SqliteOptions, type SqlMigration, sqliteOptions } from './options.ts';

/** A persistent state machine whose state is an SQLite database. The node opens and closes it. */
export interface SqliteStateMachine<Command, Result, Query, Answer>
  extends Required<StateMachine<Command, Result, Query, Answer>> {
  /** The version of this replica's SQLite, or null before the database is opened. */
  readonly sqliteVersion: string | null;
  snapshot(): AsyncIterable<Uint8Array>;
}

/**
 * Returns a state machine that keeps its state in an SQLite database. See docs/reference/sqlite.md.
 *
 * @throws InvalidOptions if an option is invalid.
 */
export function sqliteStateMachine<Command, Result, Query, Answer>(
  options: SqliteOptions<Command, Result, Query, Answer>,
): SqliteStateMachine<Command, Result, Query, Answer> {
  assertOptions(options, sqliteOptions);
  return new Sqlite(options);
}

export interface SqlitePlatform {
  readonly disk?: Disk;
  readonly clock?: Clock;
}

export class Sqlite<Command, Result, Query, Answer>
  implements SqliteStateMachine<Command, Result, Query, Answer>
{
  readonly [hooks]: StateMachineHooks;
  readonly #options: SqliteOptions<Command, Result, Query, Answer>;
  readonly #migrations: readonly SqlMigration[];
  readonly #disk: Disk;
  readonly #clock: Clock;
  readonly #directory: StateDirectory;
  readonly #forCommands = connectionOf(() => this.#state.commands);
  readonly #forQueries = connectionOf(() => this.#state.queries);
  #current: OpenState | null = null;
  #sqliteVersion: string | null = null;
  /** Settles when the latest operation that opens, syncs or closes the database has ended. */
  #turn: Promise<unknown> = Promise.resolve();
  /** Resolves when all digests that have begun have ended. */
  #digests: Promise<void> = Promise.resolve();
  #isClosed = false;
  #generation = 0;
  #probe: DriverProbe | null = null;
  /** The stamps of the steps that were activated while the active version was below `versionMin`. */
  readonly #waitingSteps = new Map<number, Stamp>();
  /** The stamp of the first of those activations, with which other replicas have run their provisional steps. */
  #firstStamp: Stamp | undefined;

  /** A simulation replaces the platform. Its disk must use real files, because SQLite opens them too. */
  constructor(
    options: SqliteOptions<Command, Result, Query, Answer>,
    { disk = nodeDisk(), clock = nodeClock() }: SqlitePlatform = {},
  ) {
    this.#options = options;
    this.#disk = disk;
    this.#clock = clock;
    this.#migrations = options.migrations ?? [''];
    this.#directory = new StateDirectory(this.#disk, resolve(options.directory));
    const { timers, events, timedSince } = options;
    const stampMode = (): StampHooks['mode'] => this.#stampMode();
    this[hooks] = {
      versions: { min: options.versionMin ?? 1, max: this.#migrations.length },
      migrate: ({ to, stamp }) => this.#migrateTo(to, stamp),
      tryMigrate: ({ to, stamp }) => this.#try(to, stamp),
      startsAtHighestVersion: options.startAtLatest === true,
      stamps: {
        get mode() {
          return stampMode();
        },
        activated: (activation) => this.#onActivated(activation),
      },
      environment: () => this.#probe?.environment ?? 'an unopened database',
      digest: () => {
        const digest = this.#digest();
        this.#digests = Promise.allSettled([this.#digests, digest]).then(() => {});
        return digest;
      },
      digestIsConcurrent: true,
      longQueries: true,
      querySignal: options.querySignal === true,
      persistence: {
        open: () => this.#inTurn(() => this.#open()),
        commit: (commit) => this.#state.commit(commit),
        stage: (commit) => this.#state.stage(commit),
        sync: () => this.#inTurn(() => this.#state.database.sync()),
        discard: () => this.#inTurn(() => this.#createEmpty()),
        quarantine: () => this.#inTurn(() => this.#quarantine()),
        close: () => this.#close(),
      },
      ...(timers && {
        timers: { fire: (timer, meta) => this.#change(meta, (db) => timers.fire(db, timer, meta), 'hook') },
      }),
      ...(options.clusterChanged && {
        clusterChanged: (meta) => this.#change(meta, (db) => options.clusterChanged?.(db, meta), 'hook'),
      }),
      ...(events && { events }),
      ...(timedSince !== undefined && { timedSince }),
    };
  }

  get sqliteVersion(): string | null {
    return this.#sqliteVersion;
  }

  /** The path of the database file. */
  get path(): string {
    return this.#directory.currentPath;
  }

  /** Grows whenever the database file may have been replaced. */
  get generation(): number {
    return this.#generation;
  }

  get state(): OpenState {
    return this.#state;
  }

  /** See `OpenState.useStamp`. */
  useStamp(stamp: Stamp): void {
    this.#state.useStamp(stamp);
  }

  /** Call it only synchronously inside `query`, when no commit or checkpoint is in progress. */
  speculate(): Speculation {
    return this.#state.speculate();
  }

  apply(command: Command, meta: ApplyMeta): Result {
    return this.#change(meta, (db) => this.#options.apply(db, command, meta));
  }

  query(query: Query, context?: QueryContext): Answer | Promise<Answer> {
    return this.#options.query(this.#forQueries, query, context);
  }

  snapshot(): AsyncIterable<Uint8Array> {
    const state = this.#state;
    // A snapshot copies pages without parsing them. The digest that Kontiki begins with it does parse them, so
    // waiting for the digest keeps a corrupt database from replacing the previous snapshot.
    return state.committed().snapshot(() => this.#digests.then(() => state.assertSound()));
  }

  async restore(chunks: AsyncIterable<Uint8Array>, meta?: RestoreMeta): Promise<void> {
    const { position, records } = meta ?? {};
    if (position === undefined || records === undefined)
      throw new TypeError('restore() needs the position and the records of the snapshot');
    const directory = this.#directory;
    try {
      // The chunks can take any time to arrive, so `sync` and `close` do not wait for this step.
      const walBytes = await directory.stage(chunks);
      await this.#inTurn(async () => {
        const staged = await WalDatabase.open(
          this.#disk,
          directory.stagedPath,
          this.#options.connect,
          walBytes,
        );
        try {
          new LibraryState(staged.writer).replace({ position, records });
          staged.leaveWalMode();
        } finally {
          await staged.close();
        }
        await this.#closeCurrent();
        await directory.installStaged();
        await this.#openCurrent();
      });
    } finally {
      // After `close`, the directory may belong to another instance. Opening removes the staged files anyway.
      if (!this.#isClosed) await directory.removeStaged();
    }
  }

  get #state(): OpenState {
    if (this.#current === null) throw new Error('the SQLite database is not open');
    return this.#current;
  }

  #change<T>({ version = 1, stamp }: ApplyMeta, body: (db: SqlConnection) => T, call?: 'hook'): T {
    if (stamp === undefined && this.#state.library.format !== FORMATS.firstRules)
      throw new Error(
        'the initial migrations need the second rules of SQL, but this entry follows the first',
      );
    // Kontiki does not call `migrate` for the versions up to `versionMin`, which may have been raised.
    this.#migrateTo(version, stamp);
    const run = (): T => {
      try {
        return synchronous(body(this.#forCommands));
      } catch (error) {
        // Drizzle wraps some errors of its driver. A violated constraint must not stop every replica for that.
        const { cause } = Object(error);
        throw error instanceof Error && error.name === 'DrizzleError' && cause instanceof CommandRefused
          ? cause
          : error;
      }
    };
    return this.#state.change(run, stamp, call);
  }

  #stampMode(): StampHooks['mode'] {
    const { rules } = this.#options;
    if (rules === 1 || this.#probe?.lacks.length !== 0) return 'off';
    return rules === 2 || this.#current?.library.format === FORMATS.provisional ? 'required' : 'optional';
  }

  /**
   * The steps up to `versionMin` ran when the database was created, without a stamp. If the log activates some of them
   * only now, or they were provisional, no command has been applied, and they run again as on every other replica.
   */
  async #onActivated({ from, to, stamp }: Migration & { readonly stamp: Stamp }): Promise<void> {
    const state = this.#state;
    const steps = this.#waitingSteps;
    this.#firstStamp ??= stamp;
    for (let step = from + 1; step <= to; step += 1) steps.set(step, stamp);
    if (to < (this.#options.versionMin ?? 1)) return;
    const first = Math.min(to + 1, ...steps.keys());
    const isProvisional = state.library.format === FORMATS.provisional;
    if (isProvisional || state.version >= first) {
      // Each commit here leaves a provisional database, which is built again after a crash.
      state.dropSchema(stamp);
      state.setFormat(FORMATS.provisional);
      await state.commit(null);
      await this.#createSchema(first - 1, this.#firstStamp);
    }
    for (let step = first; step <= to; step += 1) this.#migrateTo(step, steps.get(step));
    state.setFormat(FORMATS.secondRules);
    steps.clear();
  }

  #testDriver(): void {
    const probe = probeDriver(this.#options.connect);
    this.#probe = probe;
    if (probe.lacks.length === 0 || (this.#options.rules === 1 && probe.canRefuse)) return;
    const problem = `the SQLite driver (${probe.environment}) lacks ${probe.lacks.join(', ')}, so it cannot run the second rules of SQL${probe.canRefuse ? '' : ', or refuse random() and the current time as other replicas do'}: use a later Node.js or better-sqlite3`;
    if (this.#options.rules === 2) throw new Error(problem);
    process.emitWarning(problem, { type: 'KontikiWarning', code: 'KONTIKI_SQLITE_DRIVER' });
  }

  async #open(): Promise<StoredState | null> {
    const { currentPath } = this.#directory;
    this.#testDriver();
    const damage = await this.#directory.open();
    if (damage !== null) throw new StateDamaged(damage);
    try {
      await this.#openCurrent();
      const stored = this.#state.library.read();
      // The steps up to `versionMin` run at once in a new database, and report their own errors.
      const done = stored === null ? (this.#options.versionMin ?? 1) : this.#state.version;
      checkSteps(this.#migrations, done, this.#options.connect, this.#stampMode() !== 'off');
      if (stored !== null) return stored;
      if (await this.#holdsData())
        throw new StateDamaged(
          `${currentPath} holds data, but not the log position that the data belongs to`,
        );
      // A database without a position may hold the schema of earlier code.
      await (this.#state.version === 0 ? this.#createSchema() : this.#createEmpty());
      return null;
    } catch (cause) {
      if (classifyError(cause) !== 'damage') throw cause;
      throw new StateDamaged(`${currentPath} is corrupt: ${messageOf(cause)}`, { cause });
    }
  }

  async #openCurrent(): Promise<void> {
    const database = await WalDatabase.open(this.#disk, this.#directory.currentPath, this.#options.connect);
    try {
      this.#sqliteVersion = String(
        prepare(database.pin, 'SELECT sqlite_version() AS version').get()?.version,
      );
      this.#generation += 1;
      this.#current = new OpenState(database, (error) => this.#directory.markDamaged(error));
    } catch (error) {
      await database.close();
      throw error;
    }
  }

  async #createEmpty(): Promise<void> {
    await this.#closeCurrent();
    await this.#directory.removeCurrent();
    await this.#openCurrent();
    await this.#createSchema();
  }

  async #quarantine(): Promise<string> {
    await this.#closeCurrent();
    const folder = await this.#directory.quarantineCurrent();
    await this.#createEmpty();
    return folder;
  }

  /** Whether the database has rows other than those that its migrations insert. */
  async #holdsData(): Promise<boolean> {
    const state = this.#state;
    if (state.library.format === FORMATS.provisional || !hasRows(state.database.writer)) return false;
    const database = await WalDatabase.open(this.#disk, this.#directory.scratchPath, this.#options.connect);
    try {
      const fresh = new OpenState(database, () => {});
      this.#migrateTo(Math.min(state.version, this.#migrations.length), undefined, fresh);
      await fresh.commit(null);
      return (await this.#digest(fresh)) !== (await this.#digest());
    } finally {
      await database.close();
      await this.#directory.removeStaged();
    }
  }

  /** Runs the initial steps under the first rules, as earlier releases did, or under the second if those refuse them. */
  async #createSchema(version = this.#options.versionMin ?? 1, stamp = PROVISIONAL_STAMP): Promise<void> {
    const state = this.#state;
    try {
      state.attempt(() => this.#migrateTo(version), true);
    } catch (error) {
      if (!(Object(error).cause instanceof CommandRefused) || this.#stampMode() === 'off') throw error;
      this.#migrateTo(version, stamp);
      state.setFormat(FORMATS.provisional);
    }
    await state.commit(null);
  }

  #try(version: number, stamp: Stamp | undefined): void {
    try {
      this.#state.attempt(() => this.#migrateTo(version, stamp));
    } catch (error) {
      const mayNeedSecondRules = stamp === undefined && /not allowed|FOREIGN KEY/.test(messageOf(error));
      if (mayNeedSecondRules && this.#stampMode() !== 'off' && error instanceof Error)
        error.message += `. This cluster follows the first rules of SQL. The second allow more, and turn foreign keys off during a migration: run \`kontiki upgrade ${version} --stamps\``;
      throw error;
    }
  }

  #migrateTo(version: number, stamp?: Stamp, state = this.#state): void {
    while (state.version < version) {
      const step = this.#migrations[state.version] as SqlMigration;
      const db = state === this.#current ? this.#forCommands : connectionOf(() => state.commands);
      state.migrate(
        () => synchronous(runStep(step, state.version + 1, db)),
        stamp && deriveStamp(stamp, `step ${state.version + 1}`),
      );
    }
  }

  async #digest(state = this.#state): Promise<string> {
    try {
      return await state
        .committed()
        .read((view) => logicalDigest(view, this.#clock, state.library.format !== FORMATS.firstRules));
    } catch (error) {
      state.onReadError(error);
      throw error;
    }
  }

  async #closeCurrent(): Promise<void> {
    const state = this.#current;
    this.#current = null;
    // The next database may hold data, which a step that is left over here would cause to be dropped.
    this.#waitingSteps.clear();
    this.#firstStamp = undefined;
    await state?.close();
  }

  async #close(): Promise<void> {
    this.#isClosed = true;
    await this.#turn;
    await this.#closeCurrent().finally(() => this.#directory.close());
  }

  #inTurn<T>(operation: () => Promise<T>): Promise<T> {
    if (this.#isClosed)
      return Promise.reject(new Error('the SQLite state machine is closed: create a new one'));
    const result = this.#turn.then(operation);
    this.#turn = result.catch(() => {});
    return result;
  }
}

function synchronous<T>(result: T): T {
  if (!isPromiseLike(result)) return result;
  Promise.resolve(result).catch(() => {});
  throw new TypeError(
    'a function that changes the SQLite database must be synchronous, but it returned a promise',
  );
}
