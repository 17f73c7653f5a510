import { resolve } from 'node:path';
import { types } from 'node:util';
import { CommandRefused, StateDamaged, StateMachineFailed } from '../../common/errors.ts';
import { assertOptions } from '../../common/option-checks.ts';
import type { StateCommit, StoredState } from '../../node/base/persistence.ts';
import { remedyOf, withRemedy } from '../../node/base/remedy.ts';
import {
  type ApplyMeta,
  hooks,
  type QueryContext,
  type RestoreMeta,
  type Stamp,
  type StampHooks,
  type StateMachine,
  type StateMachineHooks,
} from '../../node/base/state-machine.ts';
import { pluginHook } from '../../node/runtime/plugin.ts';
import type { Clock } from '../../platform/clock.ts';
import type { Disk } from '../../platform/disk.ts';
import { nodeDisk } from '../../platform/files/node-disk.ts';
import { fileSizeOf } from '../../platform/files/node-file-probes.ts';
import { type Link, type Pin, pinDirectory, reachablePath } from '../../platform/files/pinned-directories.ts';
import { labHooks } from '../../platform/lab-hooks.ts';
import { nodeClock } from '../../platform/system/node-clock.ts';
import { messageOf } from '../../platform/thrown-value.ts';
import { connectionOf, type SqlConnection, synchronous } from '../base/connection.ts';
import { classifyError, prepare } from '../base/driver.ts';
import { isFolder, type SqliteOptions, sqliteOptions } from '../base/options.ts';
import { hasRows, logicalDigest } from '../files/logical-digest.ts';
import { StateDirectory } from '../files/state-directory.ts';
import { WalDatabase, type WalPlatform } from '../files/wal-database.ts';
import { Migrator } from '../migrations/migrator.ts';
import { listOf, stepsOf } from '../migrations/steps/folder.ts';
import { RememberedSteps } from '../migrations/steps/remembered-steps.ts';
import { migrationPlugin } from '../replica/migration-plugin.ts';
import { FORMATS, LibraryState } from '../state/library-state.ts';
import { OpenState, type Speculation } from '../state/open-state.ts';
import { probeDriver } from './driver-probe.ts';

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
  // `versionMin` can be checked only against the steps.
  if (isFolder(options.migrations))
    return sqliteStateMachine({ ...options, migrations: listOf(stepsOf(options.migrations)) });
  labHooks()?.checkPath('state machine', options.directory);
  return new Sqlite(options);
}

export interface SqlitePlatform extends Pick<WalPlatform, 'checkpointBytes' | 'warn'> {
  readonly disk?: Disk;
  readonly clock?: Clock;
  /** The link in the directory's path, if another process of this member has followed it already. */
  readonly link?: Link | null | undefined;
}

export class Sqlite<Command, Result, Query, Answer>
  implements SqliteStateMachine<Command, Result, Query, Answer>
{
  readonly [hooks]: StateMachineHooks;
  readonly migrator: Migrator;
  readonly #options: SqliteOptions<Command, Result, Query, Answer>;
  readonly #platform: WalPlatform;
  readonly #clock: Clock;
  readonly #link: Link | null;
  #pin: Pin | null = null;
  readonly #directory: StateDirectory;
  readonly #forCommands = connectionOf(() => this.#state.commands);
  readonly #forQueries = connectionOf(() => this.#state.queries);
  #current: OpenState | null = null;
  #sqliteVersion: string | null = null;
  /** Settles when the latest operation that opens, syncs or closes the database has ended. */
  #lastOperation: Promise<unknown> = Promise.resolve();
  /** Resolves when all digests that have begun have ended. */
  #digests: Promise<void> = Promise.resolve();
  #hasOpened = false;
  #isClosed = false;
  #generation = 0;
  /** Null until the driver has passed its probe. */
  #environment: string | null = null;
  /** The queries that wait for the first steps of the schema. */
  readonly #earlyQueries: (() => void)[] = [];

  /** A simulation replaces the platform. Its disk must use real files, because SQLite opens them too. */
  constructor(
    options: SqliteOptions<Command, Result, Query, Answer> & { readonly mayHaveJournal?: boolean },
    { disk = nodeDisk(), clock = nodeClock(), checkpointBytes, warn, link }: SqlitePlatform = {},
  ) {
    this.#options = options;
    this.#platform = { disk, connect: (path) => options.connect(reachablePath(path)), checkpointBytes, warn };
    this.#clock = clock;
    this.#link = link ?? null;
    const { connect, versionMin = 1, mayHaveJournal = false } = options;
    const steps = stepsOf(options.migrations ?? (mayHaveJournal ? undefined : ['']));
    const migrator = new Migrator({
      steps,
      connect,
      versionMin,
      mayHaveJournal,
      remembered: new RememberedSteps(disk, resolve(options.directory), steps),
      commands: this.#forCommands,
      state: () => this.#state,
      hasSecondRules: () => this.#stampMode() !== 'off',
    });
    this.migrator = migrator;
    this.#directory = new StateDirectory(disk, resolve(options.directory));
    const { timers, events, timedSince } = options;
    const stampMode = (): StampHooks['mode'] => this.#stampMode();
    this[hooks] = {
      ...{ [pluginHook]: migrationPlugin(migrator, this) },
      get versions() {
        return { min: versionMin, max: migrator.versionMax };
      },
      migrate: ({ to, stamp }) => migrator.positional?.migrateTo(to, stamp),
      tryMigrate: ({ to, stamp }) => migrator.try(to, stamp),
      startsAtHighestVersion: options.startAtLatest === true,
      stamps: {
        get mode() {
          return stampMode();
        },
        activated: (activation) => migrator.positional?.onActivated(activation),
      },
      environment: () => this.#environment ?? 'an unopened database',
      digest: () => {
        const digest = this.#digest();
        this.#digests = Promise.allSettled([this.#digests, digest]).then(() => {});
        return digest;
      },
      digestIsConcurrent: true,
      longQueries: true,
      querySignal: options.querySignal === true,
      persistence: {
        open: () => this.open(false),
        commit: (commit) => {
          const checkpoint = this.#state.commit(commit);
          this.#releaseQueries();
          return checkpoint;
        },
        stage: (commit) => this.#state.stage(commit),
        sync: () => this.#inOrder(() => this.#state.database.sync()),
        discard: () => this.#inOrder(() => this.#createEmpty()),
        quarantine: () => this.#inOrder(() => this.#quarantine()),
        quarantined: () => this.#directory.quarantined(),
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

  /** @param isRestart - True if the member has opened the database before, in a process that has died since. */
  open(isRestart: boolean): Promise<StoredState | null> {
    return this.#inOrder(() => this.#open(isRestart)).finally(() => {
      this.#hasOpened = true;
    });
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
    const answer = (): Answer | Promise<Answer> => this.#options.query(this.#forQueries, query, context);
    if (!this.migrator.isDeferred) return answer();
    return new Promise<void>((resume) => this.#earlyQueries.push(resume)).then(answer);
  }

  snapshot(): AsyncIterable<Uint8Array> {
    const state = this.#state;
    // A snapshot copies pages without parsing them. The digest that Kontiki begins with it does parse them, so
    // waiting for the digest keeps a corrupt database from replacing the previous snapshot.
    return state.committed().snapshot(() => this.#digests.then(() => state.assertSound()));
  }

  async restore(chunks: AsyncIterable<Uint8Array>, meta?: RestoreMeta): Promise<void> {
    const state = restoredState(meta);
    try {
      // The chunks can take any time to arrive, so `sync` and `close` do not wait for this step.
      await this.install(state, await this.#directory.stage(chunks));
    } finally {
      // After `close`, the directory may belong to another instance. Opening removes the staged files anyway.
      if (!this.#isClosed) await this.#directory.removeStaged();
    }
  }

  /** Replaces the database with the staged one. After a crash it can be repeated, without the length of the WAL. */
  install(state: StateCommit, walBytes: number | undefined): Promise<void> {
    const directory = this.#directory;
    return this.#inOrder(async () => {
      if (walBytes === undefined && fileSizeOf(directory.stagedPath) === 0) return;
      const staged = await WalDatabase.open(directory.stagedPath, this.#platform, walBytes);
      try {
        new LibraryState(staged.writer).replace(state);
        staged.leaveWalMode();
      } finally {
        await staged.close();
      }
      await this.#closeCurrent();
      await directory.installStaged();
      await this.#openCurrent();
      this.migrator.positional?.onRestored();
      this.#releaseQueries();
    });
  }

  get #state(): OpenState {
    if (this.#current === null) throw new Error('the SQLite database is not open');
    return this.#current;
  }

  #change<T>({ version = 1, stamp }: ApplyMeta, body: (db: SqlConnection) => T, call?: 'hook'): T {
    if (stamp === undefined && this.#state.library.format !== FORMATS.firstRules && !this.migrator.isDeferred)
      throw new Error(
        'the initial migrations need the second rules of SQL, but this entry follows the first',
      );
    // Kontiki does not call `migrate` for the versions up to `versionMin`, which may have been raised.
    this.migrator.positional?.migrateTo(version, stamp);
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
    if (rules === 1 || this.#environment === null) return 'off';
    return rules === 2 || this.#current?.library.format === FORMATS.provisional ? 'required' : 'optional';
  }

  #releaseQueries(): void {
    if (!this.migrator.isDeferred) for (const resume of this.#earlyQueries.splice(0)) resume();
  }

  /** The marker makes the next start rebuild the database. A command that has found the damage reports it first. */
  #onDamage(cause: unknown): void {
    this.#directory.markDamaged(cause);
    const remedy = 'This replica has stopped, and rebuilds the database when it restarts.';
    if (types.isNativeError(cause) && remedyOf(cause) === undefined)
      withRemedy(cause, `${this.path} is corrupt. ${remedy}`);
    const why = `${this.path} is corrupt: ${messageOf(cause)}. ${remedy}`;
    const error = new StateMachineFailed(why, { reason: 'persistence-failed', cause });
    if (this.#hasOpened) this.#clock.endOfTurn(() => this.migrator.stopReplica?.(error));
  }

  async #open(isRestart: boolean): Promise<StoredState | null> {
    const { currentPath } = this.#directory;
    this.#environment = probeDriver(this.#options.connect);
    this.#pin ??= pinDirectory(this.#directory.path, this.#link);
    const damage = await this.#directory.open(isRestart);
    if (damage !== null) throw new StateDamaged(damage);
    try {
      await this.#openCurrent();
      const stored = this.#state.library.read();
      if (stored === null) await this.#startEmpty();
      await this.migrator.positional?.remember(stored !== null);
      if (!isRestart) await this.migrator.checkSteps();
      return stored;
    } catch (cause) {
      if (classifyError(cause) !== 'damage') throw cause;
      throw new StateDamaged(`${currentPath} is corrupt: ${messageOf(cause)}`, { cause });
    }
  }

  async #startEmpty(): Promise<void> {
    if (await this.#holdsData())
      throw new StateDamaged(`${this.path} holds data, but not the log position that the data belongs to`);
    // A database without a position may hold the schema of earlier code.
    const isUntouched = this.#state.version === 0 && this.#state.library.format === FORMATS.firstRules;
    await (isUntouched ? this.#createSchema() : this.#createEmpty());
  }

  async #openCurrent(): Promise<void> {
    const database = await WalDatabase.open(this.#directory.currentPath, this.#platform);
    try {
      this.#sqliteVersion = String(
        prepare(database.pin, 'SELECT sqlite_version() AS version').get()?.version,
      );
      this.#generation += 1;
      this.#current = new OpenState(database, (error) => this.#onDamage(error));
      this.migrator.onOpened();
    } catch (error) {
      this.#current = null;
      await database.close();
      throw error;
    }
  }

  async #createEmpty(): Promise<void> {
    await this.#closeCurrent();
    await this.#directory.removeCurrent();
    await this.#openCurrent();
    await this.migrator.positional?.remember(false);
    await this.#createSchema();
  }

  /** An empty database has no journal yet. */
  #createSchema(): Promise<void> | undefined {
    return this.migrator.positional?.create(this.migrator.stopReplica !== null);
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
    // Only an entry gives a database this format.
    if (this.migrator.commandFormat > 1) return true;
    const database = await WalDatabase.open(this.#directory.scratchPath, this.#platform);
    try {
      const fresh = new OpenState(database, () => {});
      this.migrator.positional?.rebuildIn(fresh);
      await fresh.commit(null);
      return (await this.#digest(fresh)) !== (await this.#digest());
    } finally {
      await database.close();
      await this.#directory.removeStaged();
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
    await state?.close();
  }

  async #close(): Promise<void> {
    this.#isClosed = true;
    await this.#lastOperation;
    await this.#closeCurrent()
      .finally(() => this.#directory.close())
      .finally(() => this.#pin?.release());
  }

  #inOrder<T>(operation: () => Promise<T>): Promise<T> {
    if (this.#isClosed)
      return Promise.reject(new Error('the SQLite state machine is closed: create a new one'));
    const result = this.#lastOperation.then(operation);
    this.#lastOperation = result.catch(() => {});
    return result;
  }
}

/** Returns what a restored database must store besides the snapshot. */
export function restoredState(meta: RestoreMeta | undefined): StateCommit {
  const { position, records } = meta ?? {};
  if (position === undefined || records === undefined)
    throw new TypeError('restore() needs the position and the records of the snapshot');
  return { position, records };
}
