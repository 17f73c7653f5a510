import { refuseIfBlamed } from '../../common/apply-outcome.ts';
import { CommandRefused } from '../../common/errors.ts';
import type { StateCommit } from '../../node/base/persistence.ts';
import type { Stamp } from '../../node/base/state-machine.ts';
import { connectionOf, type SqlConnection } from '../base/connection.ts';
import {
  classifyError,
  type DriverConnection,
  type DriverStatement,
  prepare,
  quoteName,
} from '../base/driver.ts';
import type { WalDatabase } from '../files/wal-database.ts';
import { FirstRules, whyNotInCommand } from '../legacy/rules/first-rules.ts';
import { CascadingDrops } from '../rules/cascading-drops.ts';
import type { ChangedDates } from '../rules/changed-dates.ts';
import { Determinism } from '../rules/determinism.ts';
import { SecondRules } from '../rules/second-rules.ts';
import { queryRunner, SqlRunner } from '../rules/sql-runner.ts';
import type { Token } from '../rules/sql-text.ts';
import { whyNotUnderSecondRules } from '../rules/statement-rules.ts';
import { type Format, LibraryState } from './library-state.ts';

/** The stamp of a schema that is built before the log has one. */
export const PROVISIONAL_STAMP: Stamp = { time: 0, seed: '' };

/** Returns why a command may not run the statement in an empty database, or null if it may. */
export function whyRefused(tokens: readonly Token[], isStamped: boolean): string | null {
  return isStamped ? whyNotUnderSecondRules(tokens, new Set()) : whyNotInCommand(tokens);
}

type Control = 'begin' | 'commit' | 'savepoint' | 'release' | 'undo';

/** Statements that run on the writer as one command would, and are always rolled back. Use it only inside `query`. */
export interface Speculation {
  /** False once it is rolled back, which happens before anything else uses the writer. */
  readonly isOpen: boolean;
  run<T>(stamp: Stamp, body: (db: SqlConnection) => T): T;
  /** Runs statements under the rules of queries. They see the changes of `run`. */
  read<T>(body: (db: SqlConnection) => T, stamp?: Stamp): T;
  /** Ends the command and keeps its changes, so that the following statements run as another one. @throws CommandRefused */
  finish(): void;
  end(): void;
}

/**
 * Runs commands and queries on an open database. The commands between two commits share a transaction, and each
 * has a savepoint in it.
 *
 * No command can undo another. SQLite rolls back a whole transaction only for the ROLLBACK statement, the ROLLBACK
 * conflict resolution and `RAISE(ROLLBACK)`, which are refused or replaced, and for local errors such as a full
 * disk. COMMIT fails only for local errors and for deferred constraints, which each command checks. After a local error
 * nothing more is committed, and the position is rolled back with the data, so a restart applies the commands again.
 */
export class OpenState {
  readonly database: WalDatabase;
  readonly drops: CascadingDrops;
  readonly library: LibraryState;
  readonly #onDamage: (error: unknown) => void;
  readonly #determinism: Determinism;
  readonly #first: SqlRunner;
  readonly #second: SqlRunner;
  readonly #rules: SecondRules;
  readonly #control: Readonly<Record<Control, DriverStatement>>;
  #queries: { readonly reader: DriverConnection; readonly runner: SqlRunner } | null = null;
  /** Runs the queries of speculations on the writer's connection. It is created for the first one. */
  #speculativeQueries: SqlRunner | null = null;
  #version: number;
  #isInTransaction = false;
  #isInCommand = false;
  #isSchemaChanged = false;
  #isStamped = false;
  #areKeysOff = false;
  #wantsVacuum = false;
  /**
   * A command's `VACUUM` renumbers `sqlite_sequence` between its entry and the next one. The `VACUUM` itself follows the commit,
   * but replicas commit after different entries. An earlier point, such as the end of the command, would change the result of an
   * entry with several commands or migrations, which a stored entry runs before the renumbering.
   */
  #renumbering: 'none' | 'after-entry' | 'due' = 'none';
  /** The position and records of the entries in the shared transaction, and whether it has no later changes. */
  #staged: { position: StateCommit['position']; readonly records: Map<string, Uint8Array | null> } | null =
    null;
  #isAllStaged = true;
  #speculation: { end(): void } | null = null;
  #failure: { readonly error: unknown; readonly isDamage: boolean } | null = null;
  /** Counts the statements that may have changed the schema. */
  schemaChanges = 0;

  constructor(database: WalDatabase, onDamage: (error: unknown) => void) {
    const { writer } = database;
    this.database = database;
    this.#onDamage = onDamage;
    this.library = new LibraryState(writer);
    database.dropVacuumPlaceholders();
    this.#determinism = new Determinism(writer, database.pin);
    const failed = (error: unknown): void => this.#fail(error);
    this.drops = new CascadingDrops(writer);
    const changeSchema = <T>(change: () => T): T => this.#changeSchema(change);
    this.#first = new SqlRunner(writer, new FirstRules({ changeSchema, failed }), this.drops);
    this.#rules = new SecondRules(writer, this.#determinism, {
      turnKeysOff: () =>
        this.#own(() => {
          this.#control.release.run();
          this.#openSavepoint(true);
        }),
      changeSchema,
      undone: () => this.#forgetSchema(),
      vacuum: () => {
        this.#wantsVacuum = true;
        this.#renumbering = 'after-entry';
      },
      failed,
    });
    this.#second = new SqlRunner(writer, this.#rules, this.drops);
    this.#control = {
      begin: prepare(writer, 'BEGIN IMMEDIATE'),
      commit: prepare(writer, 'COMMIT'),
      savepoint: prepare(writer, 'SAVEPOINT kontiki'),
      release: prepare(writer, 'RELEASE kontiki'),
      undo: prepare(writer, 'ROLLBACK TO kontiki'),
    };
    this.#version = Number(prepare(writer, 'PRAGMA user_version').get()?.user_version);
  }

  /** The number of migrations that have run. */
  get version(): number {
    return this.#version;
  }

  get areKeysOff(): boolean {
    return this.#areKeysOff;
  }

  get isInTransaction(): boolean {
    return this.#isInTransaction;
  }

  /** Whether the open transaction may have changed the schema. */
  get isSchemaChanged(): boolean {
    return this.#isSchemaChanged;
  }

  /** Whether the next commit will be followed by a `VACUUM`. */
  get wantsVacuum(): boolean {
    return this.#wantsVacuum;
  }

  /** Counts the random values that commands have drawn. */
  get draws(): number {
    return this.#determinism.drawsTotal;
  }

  get changedDates(): ChangedDates {
    return this.#determinism.changedDates;
  }

  get commands(): SqlRunner {
    if (!this.#isInCommand)
      throw new Error('the connection of a command was used after the command had returned');
    this.assertSound();
    return this.#isStamped ? this.#second : this.#first;
  }

  /** Queries have a connection of their own, which cannot write and has all of SQLite's functions. */
  get queries(): SqlRunner {
    this.assertSound();
    if (this.#queries === null) {
      const reader = this.database.openReader();
      this.#queries = { reader, runner: queryRunner(reader, (error) => this.onReadError(error)) };
    }
    return this.#queries.runner;
  }

  /** Runs a command, under the second rules if it has a stamp. If it is refused, its changes are undone. */
  change<T>(command: () => T, stamp?: Stamp, call: 'command' | 'hook' | 'migration' = 'command'): T {
    this.#speculation?.end();
    this.#beginCommand(stamp, call);
    let result: T;
    this.#isInCommand = true;
    try {
      result = command();
      if (stamp !== undefined) this.#second.guarded(this.#finish);
    } catch (error) {
      if (!(error instanceof CommandRefused || refuseIfBlamed(error))) this.#fail(error);
      this.#own(() => {
        this.#undo();
        if (stamp !== undefined) this.#rules.end();
      });
      throw error;
    } finally {
      this.#isInCommand = false;
      this.#isAllStaged = false;
    }
    // This throws if the command has caught a local error, and so may have done less than on other replicas.
    this.#own(() => {
      this.#control.release.run();
      if (stamp !== undefined) this.#rules.end();
    });
    return result;
  }

  /** Gives the following statements of a command that has a stamp another one. */
  useStamp(stamp: Stamp): void {
    if (!this.#isStamped) throw new Error('a command without a stamp cannot use one');
    this.#determinism.useStamp(stamp);
  }

  /** Runs the migration to the next version. */
  migrate(migration: () => void, stamp?: Stamp): void {
    this.change(migration, stamp, 'migration');
    this.setVersion(this.#version + 1);
  }

  /** Drops everything that the migrations have created. The caller must know that no command has been applied. */
  dropSchema(stamp: Stamp): void {
    const { writer } = this.database;
    const objects = `SELECT type, name FROM main.sqlite_schema WHERE type IN ('table', 'view')
      AND name NOT GLOB 'sqlite_*' AND name NOT GLOB 'kontiki_*' ORDER BY rootpage`;
    const drop = (): void => {
      for (const { type, name } of prepare(writer, objects).all())
        writer.exec(`DROP ${type} IF EXISTS main.${quoteName(name)}`);
    };
    this.change(() => this.#changeSchema(drop), stamp, 'migration');
    this.setVersion(0);
  }

  /** Changes a table of Kontiki's own in the shared transaction, outside any command. */
  writeOwn(write: (writer: DriverConnection) => void): void {
    this.#speculation?.end();
    this.#own(() => {
      this.#begin(this.#areKeysOff);
      write(this.database.writer);
    });
  }

  /** Sets the format of the database in the shared transaction. */
  setFormat(format: Format): void {
    this.#speculation?.end();
    this.#own(() => {
      this.#begin(this.#areKeysOff);
      this.library.setFormat(format);
    });
  }

  /**
   * Runs `body` in a transaction of its own, and rolls that back. Nothing else is in the transaction, so even a full
   * disk or a bug in a migration leaves the state sound. Only damage to the file outlasts the attempt.
   *
   * @param keeps - If true, the changes are rolled back only if `body` throws.
   */
  attempt(body: () => void, keeps = false): void {
    this.committed();
    const version = this.#version;
    try {
      if (keeps) body();
      else this.drops.refuseIn(body);
      if (!keeps) this.database.size.undone = this.database.size.footprint;
    } catch (error) {
      this.#rollBack(version);
      throw error;
    }
    if (!keeps) this.#rollBack(version);
  }

  endSpeculation(): void {
    this.#speculation?.end();
  }

  /** Undoes the commands since the last commit, and forgets their local errors. No migration may be among them. */
  abandon(): void {
    this.#speculation?.end();
    this.#staged = null;
    this.#rollBack(this.version);
    this.#own(() => this.#rules.end());
  }

  speculate(): Speculation {
    const { writer } = this.committed();
    let isOpen = true;
    let isBegun = false;
    const end = (): void => {
      if (!isOpen) return;
      isOpen = false;
      this.#speculation = null;
      this.#rollBack(this.#version);
      if (isBegun) this.#own(() => this.#rules.end());
    };
    const within = <T>(stamp: Stamp, body: () => T): T => {
      if (!isOpen) throw new Error('the speculation has been rolled back');
      try {
        if (!isBegun) this.#beginCommand(stamp, 'command');
        isBegun = true;
        this.#determinism.useStamp(stamp);
        this.#isInCommand = true;
        return body();
      } finally {
        this.#isInCommand = false;
        if (this.#failure !== null) end();
      }
    };
    let latest = PROVISIONAL_STAMP;
    this.#speculation = { end };
    return {
      get isOpen() {
        return isOpen;
      },
      end,
      run: (stamp, body) => {
        latest = stamp;
        return within(stamp, () => body(connectionOf(() => this.commands)));
      },
      read: (body, stamp = latest) =>
        within(stamp, () => {
          this.#speculativeQueries ??= queryRunner(
            writer,
            (error) => this.#fail(error),
            () => this.endSpeculation(),
          );
          const runner = this.#speculativeQueries;
          return body(connectionOf(() => runner));
        }),
      finish: () =>
        within(latest, () => {
          this.#second.guarded(this.#finish);
          this.#own(() => this.#control.release.run());
          this.#own(() => this.#rules.end());
          isBegun = false;
          this.endEntry();
        }),
    };
  }

  /** Marks the end of an entry that is only tried. `stage` and `commit` do this for the entries that are applied. */
  endEntry(): void {
    if (this.#renumbering === 'after-entry') this.#renumbering = 'due';
  }

  /** Notes the position and the records of an entry, with which the shared transaction could be committed now. */
  stage({ position, records }: StateCommit): void {
    this.endEntry();
    this.#staged ??= { position, records: new Map() };
    this.#staged.position = position;
    for (const [key, value] of records) this.#staged.records.set(key, value);
    this.#isAllStaged = true;
  }

  /** Commits the shared transaction, with Kontiki's position and records unless `state` is null. */
  commit(state: StateCommit | null): void | Promise<void> {
    this.#speculation?.end();
    return this.#own(() => {
      if (state !== null) this.stage(state);
      this.endEntry();
      this.#renumberIfDue();
      this.#commitStaged();
      if (!this.#wantsVacuum) return this.database.checkpointIfDue();
      this.#wantsVacuum = false;
      return this.vacuum();
    });
  }

  /** Attempts the checkpoint of a long WAL again: now, or after the commit of the open transaction. */
  async retryCheckpoint(): Promise<void> {
    if (!this.database.expediteCheckpoint() || this.#isInTransaction) return;
    await this.#own(() => this.database.checkpointIfDue())?.catch((error: unknown) => this.#fail(error));
    this.assertSound();
  }

  /** Frees the unused pages without any change that a command could see. Call it only when no transaction is open. */
  async vacuum(): Promise<void> {
    await this.database.vacuum().catch((error: unknown) => this.#fail(error));
    await this.#own(() => this.database.checkpointIfDue());
  }

  #renumberIfDue(): void {
    if (this.#renumbering !== 'due') return;
    this.#renumbering = 'none';
    this.#own(() => this.database.renumberSequence());
  }

  #commitStaged(): void {
    this.#begin(this.#areKeysOff);
    if (this.#staged !== null) this.library.write(this.#staged);
    this.#control.commit.run();
    this.#staged = null;
    this.#isAllStaged = true;
    this.#isInTransaction = false;
    if (this.#isSchemaChanged && this.#queries !== null) {
      this.database.closeReader(this.#queries.reader);
      this.#queries = null;
    }
    this.#isSchemaChanged = false;
  }

  /** Returns the database for a snapshot or digest, which must not spread a state that is known to be unsound. */
  committed(): WalDatabase {
    this.#speculation?.end();
    this.assertSound();
    if (this.#isInTransaction) throw new Error('the SQLite database has changes that are not committed');
    return this.database;
  }

  /** A read that finds damage stops the replica. Other errors concern only that read. */
  onReadError(error: unknown): void {
    if (this.#isDamage(error)) this.#fail(error, true);
  }

  /** Throws the fatal error, if there was one. */
  assertSound(): void {
    if (this.#failure !== null) throw this.#failure.error;
  }

  /** Ends a speculation, and closes the database. */
  close(): Promise<void> {
    if (this.#failure === null) this.#speculation?.end();
    return this.database.close();
  }

  #beginCommand(stamp: Stamp | undefined, call: Parameters<SecondRules['begin']>[0]): void {
    // This comes first, because a command that switches foreign keys commits the earlier entries.
    this.#renumberIfDue();
    this.#isStamped = stamp !== undefined;
    this.#determinism.useStamp(stamp);
    if (stamp !== undefined) this.#rules.begin(call);
    this.#own(() => this.#openSavepoint(stamp !== undefined && call === 'migration'));
  }

  /** The reset follows `#begin`, whose commit changes `last_insert_rowid()` on replicas that have staged entries. */
  #openSavepoint(areKeysOff: boolean): void {
    this.#begin(areKeysOff);
    this.#determinism.resetConnectionState();
    this.#control.savepoint.run();
  }

  readonly #finish = (): void => {
    this.assertSound();
    this.#rules.check();
    this.#rules.dropTemporaries();
  };

  /** Sets the number of migrations in the shared transaction, which must have begun. */
  setVersion(version: number): void {
    this.#own(() => this.database.writer.exec(`PRAGMA user_version = ${version}`));
    this.#version = version;
  }

  #rollBack(version: number): void {
    if (this.#failure?.isDamage !== true) this.#failure = null;
    this.#version = version;
    this.#forgetSchema();
    this.#isSchemaChanged = false;
    this.#isInTransaction = false;
    this.#isAllStaged = true;
    this.#wantsVacuum = false;
    this.#renumbering = 'none';
    // After some errors SQLite has rolled back already. The savepoint then opens a transaction to roll back.
    this.#own(() => this.database.writer.exec('SAVEPOINT kontiki; ROLLBACK'));
    this.database.trimWal();
  }

  #forgetSchema(): void {
    if (!this.#isSchemaChanged) return;
    this.#first.clearCache();
    this.#second.clearCache();
    this.#speculativeQueries?.clearCache();
    this.#rules.forgetSchema();
  }

  /**
   * Foreign keys can be switched only between transactions. The earlier entries are then committed with their
   * position, so that a crash still leaves the data and the position of one entry.
   */
  #begin(areKeysOff: boolean): void {
    if (areKeysOff !== this.#areKeysOff) {
      if (!this.#isAllStaged) throw new Error('foreign keys were switched in the middle of an entry');
      if (this.#isInTransaction) this.#commitStaged();
      this.database.writer.exec(`PRAGMA foreign_keys = ${!areKeysOff}`);
      this.#areKeysOff = areKeysOff;
    }
    if (!this.#isInTransaction) this.#control.begin.run();
    this.#isInTransaction = true;
  }

  #undo(): void {
    this.#control.undo.run();
    this.#control.release.run();
    this.#forgetSchema();
  }

  /** The savepoint keeps a table from existing without its guards, even if the command catches the refusal. */
  #changeSchema<T>(change: () => T): T {
    this.#isSchemaChanged = true;
    this.schemaChanges += 1;
    this.#forgetSchema();
    this.#control.savepoint.run();
    let result: T;
    try {
      result = change();
      this.#determinism.guardRowids();
    } catch (error) {
      if (error instanceof CommandRefused || classifyError(error) === 'statement')
        this.#own(() => this.#undo());
      throw error;
    }
    this.#own(() => this.#control.release.run());
    return result;
  }

  /** Runs the adapter's own statements, all of whose errors are fatal. */
  #own<T>(body: () => T): T {
    this.assertSound();
    try {
      return body();
    } catch (error) {
      this.#fail(error);
      throw error;
    }
  }

  #fail(error: unknown, isDamage = this.#failure?.error !== error && this.#isDamage(error)): void {
    if (isDamage) this.#onDamage(error);
    this.#failure ??= { error, isDamage };
  }

  #isDamage(error: unknown): boolean {
    return classifyError(error) === 'damage' && !this.database.hasOnlyStaleIndex();
  }
}
