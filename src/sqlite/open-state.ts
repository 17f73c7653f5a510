import { refuseIfBlamed } from '../common/apply-outcome.ts';
import { CommandRefused } from '../common/errors.ts';
import type { StateCommit } from '../node/base/persistence.ts';
import { Determinism } from './determinism.ts';
import { classifyError, type DriverConnection, type DriverStatement, prepare } from './driver.ts';
import { LibraryState } from './library-state.ts';
import { SqlRunner } from './sql-runner.ts';
import { whyNotInCommand, whyNotInQuery } from './statement-rules.ts';
import type { WalDatabase } from './wal-database.ts';

type Control = 'begin' | 'commit' | 'savepoint' | 'release' | 'undo';

/**
 * Runs commands and queries on an open database. The commands between two commits share a transaction, and each
 * has a savepoint in it.
 *
 * No command can undo another. SQLite rolls back a whole transaction only for the ROLLBACK statement, the ROLLBACK
 * conflict resolution and `RAISE(ROLLBACK)`, which are refused by their keyword, and for local errors such as a full
 * disk. COMMIT fails only for local errors and for deferred constraints, which are refused too. After a local error
 * nothing more is committed, and the position is rolled back with the data, so a restart applies the commands again.
 */
export class OpenState {
  readonly database: WalDatabase;
  readonly library: LibraryState;
  readonly #onDamage: (error: unknown) => void;
  readonly #determinism: Determinism;
  readonly #commands: SqlRunner;
  readonly #control: Readonly<Record<Control, DriverStatement>>;
  #queries: { readonly reader: DriverConnection; readonly runner: SqlRunner } | null = null;
  #version: number;
  #isInTransaction = false;
  #isInCommand = false;
  #isSchemaChanged = false;
  #failure: { readonly error: unknown } | null = null;

  constructor(database: WalDatabase, onDamage: (error: unknown) => void) {
    const { writer } = database;
    this.database = database;
    this.#onDamage = onDamage;
    this.library = new LibraryState(writer);
    this.#determinism = new Determinism(writer, database.pin);
    this.#commands = new SqlRunner(writer, {
      whyNot: whyNotInCommand,
      changeSchema: (change) => this.#changeSchema(change),
      failed: (error) => this.#fail(error),
    });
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

  get commands(): SqlRunner {
    if (!this.#isInCommand)
      throw new Error('the connection of a command was used after the command had returned');
    this.assertSound();
    return this.#commands;
  }

  /** Queries have a connection of their own, which cannot write and has all of SQLite's functions. */
  get queries(): SqlRunner {
    this.assertSound();
    if (this.#queries === null) {
      const reader = this.database.openReader();
      const failed = (error: unknown): void => this.onReadError(error);
      this.#queries = {
        reader,
        runner: new SqlRunner(reader, { whyNot: whyNotInQuery, failed, isExact: true }),
      };
    }
    return this.#queries.runner;
  }

  /** Runs a command. If it is refused, its changes are undone. */
  change<T>(command: () => T): T {
    this.#own(() => {
      this.#begin();
      this.#determinism.resetConnectionState();
      this.#control.savepoint.run();
    });
    let result: T;
    this.#isInCommand = true;
    try {
      result = command();
    } catch (error) {
      if (!(error instanceof CommandRefused || refuseIfBlamed(error))) this.#fail(error);
      this.#own(() => this.#undo());
      throw error;
    } finally {
      this.#isInCommand = false;
    }
    // This throws if the command has caught a local error, and so may have done less than on other replicas.
    this.#own(() => this.#control.release.run());
    return result;
  }

  /** Runs the migration to the next version. */
  migrate(migration: () => void): void {
    this.change(migration);
    this.#own(() => this.database.writer.exec(`PRAGMA user_version = ${this.#version + 1}`));
    this.#version += 1;
  }

  /**
   * Runs `body` in a transaction of its own, and rolls that back. Nothing else is in the transaction, so even a full
   * disk or a bug in a migration leaves the state sound. Only damage to the file outlasts the attempt.
   */
  attempt(body: () => void): void {
    const { writer } = this.committed();
    const version = this.#version;
    try {
      body();
    } finally {
      if (classifyError(this.#failure?.error) !== 'damage') this.#failure = null;
      this.#version = version;
      this.#isSchemaChanged = false;
      this.#isInTransaction = false;
      this.#commands.clearCache();
      // After some errors SQLite has rolled back already. The savepoint then opens a transaction to roll back.
      this.#own(() => writer.exec('SAVEPOINT kontiki; ROLLBACK'));
    }
  }

  /** Commits the shared transaction, with Kontiki's position and records unless `state` is null. */
  commit(state: StateCommit | null): void | Promise<void> {
    return this.#own(() => {
      this.#begin();
      if (state !== null) this.library.write(state);
      this.#control.commit.run();
      this.#isInTransaction = false;
      if (this.#isSchemaChanged && this.#queries !== null) {
        this.database.closeReader(this.#queries.reader);
        this.#queries = null;
      }
      this.#isSchemaChanged = false;
      return this.database.checkpointIfDue();
    });
  }

  /** Returns the database for a snapshot or digest, which must not spread a state that is known to be unsound. */
  committed(): WalDatabase {
    this.assertSound();
    if (this.#isInTransaction) throw new Error('the SQLite database has changes that are not committed');
    return this.database;
  }

  /** A read that finds damage stops the replica at its next commit. Other errors concern only that read. */
  onReadError(error: unknown): void {
    if (classifyError(error) === 'damage') this.#fail(error);
  }

  /** Throws the fatal error, if there was one. */
  assertSound(): void {
    if (this.#failure !== null) throw this.#failure.error;
  }

  #begin(): void {
    if (!this.#isInTransaction) this.#control.begin.run();
    this.#isInTransaction = true;
  }

  #undo(): void {
    this.#control.undo.run();
    this.#control.release.run();
    if (this.#isSchemaChanged) this.#commands.clearCache();
  }

  /** The savepoint keeps a table from existing without its guards, even if the command catches the refusal. */
  #changeSchema(change: () => void): void {
    this.#isSchemaChanged = true;
    this.#commands.clearCache();
    this.#control.savepoint.run();
    try {
      change();
      this.#determinism.guardRowids();
    } catch (error) {
      if (error instanceof CommandRefused || classifyError(error) === 'statement')
        this.#own(() => this.#undo());
      throw error;
    }
    this.#own(() => this.#control.release.run());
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

  #fail(error: unknown): void {
    if (classifyError(error) === 'damage') this.#onDamage(error);
    this.#failure ??= { error };
  }
}
