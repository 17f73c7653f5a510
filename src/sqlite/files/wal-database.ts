import { dirname } from 'node:path';
import type { Disk, DiskFile } from '../../platform/disk.ts';
import { restrictFile, truncateFile } from '../../platform/files/node-file-probes.ts';
import { messageOf } from '../../platform/thrown-value.ts';
import { emitWarning } from '../../platform/warning.ts';
import {
  type Connect,
  classifyError,
  type DriverConnection,
  isOutOfSpace,
  isWriteError,
  prepare,
  quoteName,
} from '../base/driver.ts';
import { DatabaseSize } from './database-size.ts';
import { probeQuota } from './quota.ts';
import { encodeSnapshot, type SnapshotPart } from './snapshot-format.ts';
import { cutWalTail, FRAME_HEADER_BYTES, WAL_HEADER_BYTES } from './wal-tail.ts';

/** The size of the WAL at which it is copied into the database file. SQLite's default is about the same. */
const CHECKPOINT_BYTES = 4 * 1024 * 1024;
/** A snapshot whose first chunk was not read while the WAL grew by this much counts as abandoned. */
const ABANDONED_BYTES = 16 * CHECKPOINT_BYTES;
/** Readers have to make way once the WAL has grown by this many checkpoints that they have blocked. */
const BLOCKED_CHECKPOINTS = 4;
const BUSY_TIMEOUT_MS = 5_000;
/** Marks a database file as Kontiki's: "Knti". */
export const APPLICATION_ID = 0x4b6e7469;

export interface WalPlatform {
  readonly disk: Disk;
  readonly connect: Connect;
  /** A simulation lowers the size of the WAL at which a checkpoint is due. */
  readonly checkpointBytes?: number | undefined;
  /** Default: `process.emitWarning`. */
  readonly warn?: ((message: string) => void) | undefined;
}

/** A connection with an open read transaction. */
export interface ReadView {
  readonly reader: DriverConnection;
  /** Estimates how much was written since the transaction began. It is 0 only if nothing was. */
  walGrowthBytes(): number;
  /** Throws if the database is being closed, which waits until the reader gives up. */
  assertOpen(): void;
}

/** A snapshot or digest in progress. Checkpoints wait until there is none. */
interface Hold {
  /** The size of the WAL at which the hold lapses. */
  untilWalBytes: number;
}

/**
 * An SQLite database in WAL mode, whose checkpoints this class schedules. A *pin*, a read transaction that is always
 * open on a second connection, keeps every other checkpoint from changing the database file. Between two checkpoints
 * of this class, the database file is therefore constant and the WAL only grows, so a snapshot can read both while
 * commands continue.
 */
export class WalDatabase {
  /** The size of the WAL before it was last trimmed. */
  trimmedBytes = 0;
  readonly #path: string;
  readonly #connect: Connect;
  readonly #disk: Disk;
  readonly #warn: (message: string) => void;
  readonly #connections = new Set<DriverConnection>();
  readonly #holds = new Set<Hold>();
  /** The file operations and digests in progress, which `close` waits for. */
  readonly #pending = new Set<Promise<unknown>>();
  readonly #files: DiskFile[] = [];
  #writer!: DriverConnection;
  #pin!: DriverConnection;
  #size!: DatabaseSize;
  #checkpointAtBytes = 0;
  /** Whether the disk had no room for the latest checkpoint. */
  #isCheckpointPostponed = false;
  /** The length of the WAL that the latest checkpoint has left, and that the latest forced one has. */
  #remainingBytes = 0;
  #forcedBytes = 0;
  #commits = 0;
  #tempStore = 'DEFAULT';
  #isClosed = false;

  private constructor(path: string, { disk, connect, warn = emitWarning }: WalPlatform) {
    this.#warn = warn;
    this.#disk = disk;
    this.#path = path;
    this.#connect = connect;
  }

  /**
   * Opens or creates the database, and makes its content durable.
   *
   * @param walBytes - The length of the WAL that SQLite must recover, if that is known. SQLite itself silently
   *   ignores the frames from the first damaged one on.
   */
  static async open(path: string, platform: WalPlatform, walBytes?: number): Promise<WalDatabase> {
    const database = new WalDatabase(path, platform);
    try {
      await database.#open(platform.checkpointBytes ?? CHECKPOINT_BYTES, walBytes);
      return database;
    } catch (error) {
      await database.close().catch(() => {});
      throw error;
    }
  }

  /** The only connection that writes. */
  get writer(): DriverConnection {
    return this.#writer;
  }

  get size(): DatabaseSize {
    return this.#size;
  }

  /** A connection that stays open, for statements that read no table. */
  get pin(): DriverConnection {
    return this.#pin;
  }

  /** Opens a connection that cannot write. It is closed by `closeReader` or with the database. */
  openReader(): DriverConnection {
    const tempStore = this.#tempStore === 'MEMORY' ? 'PRAGMA temp_store = MEMORY;' : '';
    return this.#openConnection(`${tempStore} PRAGMA query_only = ON`);
  }

  closeReader(reader: DriverConnection): void {
    if (!this.#connections.delete(reader)) return;
    attempt(reader, 'ROLLBACK');
    reader.close();
  }

  /** Call it after a commit. If it returns a promise, nothing may be written until the promise resolves. */
  checkpointIfDue(): void | Promise<void> {
    const { walBytes } = this.#size;
    this.#size.committedWalBytes = walBytes;
    this.#commits += 1;
    if (walBytes <= this.#checkpointAtBytes && !this.#isCheckpointPostponed) return;
    for (const hold of this.#holds) if (walBytes > hold.untilWalBytes) this.#holds.delete(hold);
    if (this.#holds.size === 0) return this.#checkpoint();
  }

  /**
   * Call it after a rollback, which leaves the frames of a large transaction in the WAL's file. No reader uses the frames
   * after the last commit, and SQLite holds its locks on the other two files, so this is safe even during a snapshot.
   */
  trimWal(): void {
    const size = this.#size;
    if (!size.hasSpilled || this.#isCheckpointPostponed) return;
    try {
      this.trimmedBytes = size.walBytes;
      const keptBytes = Math.max(this.#committedWal().bytes, size.committedWalBytes, WAL_HEADER_BYTES);
      truncateFile(`${this.#path}-wal`, keptBytes);
    } catch {
      // The size of the file then makes a checkpoint due, which shortens it too.
    }
  }

  /** Whether a snapshot or a digest is in progress, and so delays the checkpoints. */
  get isHeld(): boolean {
    return this.#holds.size > 0;
  }

  /** The part of a long WAL whose checkpoint has been attempted in vain. */
  get blockedWalBytes(): number {
    const { isWalLong, committedWalBytes } = this.#size;
    if (!isWalLong) return 0;
    if (this.#isCheckpointPostponed) return committedWalBytes;
    return this.isHeld || this.#remainingBytes === 0 ? this.#remainingBytes : committedWalBytes;
  }

  /**
   * Makes the checkpoint of a long WAL due, although the WAL has not grown since the last attempt. Its readers may have ended.
   * Returns whether `checkpointIfDue` would now attempt it.
   */
  expediteCheckpoint(): boolean {
    if (!this.#size.isWalLong && !this.#isCheckpointPostponed) return false;
    this.#checkpointAtBytes = 0;
    return !this.isHeld;
  }

  /** Whether the readers of other processes have kept the WAL from being reused for too long. */
  get isBlocked(): boolean {
    return (
      this.#holds.size === 0 &&
      this.#remainingBytes > this.#forcedBytes + BLOCKED_CHECKPOINTS * this.#size.checkpointBytes
    );
  }

  /** Call it after a commit, once those readers have ended. A reader that is not ours may still block it. */
  async forceCheckpoint(): Promise<void> {
    if (this.#holds.size > 0) return;
    await this.#checkpoint();
    this.#forcedBytes = this.#remainingBytes;
  }

  /**
   * Whether an `SQLITE_CORRUPT` can only have come from a full-text index that is out of step with its external content.
   * That is a mistake in the data, which every replica has, so stopping for it would stop them all.
   */
  hasOnlyStaleIndex(): boolean {
    let reader: DriverConnection | undefined;
    try {
      reader = this.openReader();
      if (prepare(reader, EXTERNAL_CONTENT).get() === undefined) return false;
      const findings = prepare(reader, 'PRAGMA main.integrity_check').all();
      return findings.every(({ integrity_check: text }) => /^ok$|inverted index|^fts5: /.test(String(text)));
    } catch {
      return false;
    } finally {
      if (reader !== undefined) this.closeReader(reader);
    }
  }

  /**
   * Numbers the rows of `sqlite_sequence` from 1 in rowid order, as a `VACUUM` does. Commands can read those
   * rowids, so they must not depend on when a command's `VACUUM` runs on this member, or on whether it succeeds.
   *
   * Call it in the transaction of the entry that has asked for the `VACUUM`. A later transaction could be lost to a crash or a full
   * disk, and the entry would not be applied again.
   */
  renumberSequence(): void {
    const writer = this.#writer;
    if (prepare(writer, HAS_SEQUENCE).get() && prepare(writer, IS_SEQUENCE_MISNUMBERED).get()?.answer)
      writer.exec(RENUMBER_SEQUENCE);
  }

  /**
   * Frees unused pages; the file shrinks at the next checkpoint. SQLite would renumber the rows of a table that has no
   * index, and drop `sqlite_sequence` if no table uses it, so placeholders prevent both meanwhile. It renumbers the rows of
   * `sqlite_sequence` regardless, so those are saved and restored. No replicated state changes, so a failure is only reported.
   */
  async vacuum(): Promise<void> {
    const [writer, size] = [this.#writer, this.#size];
    await this.checkpointIfDue();
    const snapshotBytes = this.#holds.size === 0 ? 0 : size.databaseBytes;
    const fits = await this.#hasSpaceFor(
      size.vacuumPeakBytes + snapshotBytes - size.fileBytes - size.walBytes,
    );
    try {
      if (!fits) throw new Error('the disk has no room for two more copies of the data');
      const tables = prepare(writer, UNINDEXED_TABLES).all();
      const placeholders = tables.map(
        ({ name }, at) => `CREATE INDEX main.kontiki_vacuum_${at} ON ${quoteName(name)} (0 + 0) WHERE 0;`,
      );
      if (prepare(writer, HAS_SEQUENCE).get())
        placeholders.push(
          'CREATE TABLE main.kontiki_vacuum_sequence (id INTEGER PRIMARY KEY AUTOINCREMENT);',
          SAVE_SEQUENCE,
        );
      writer.exec(`BEGIN; ${placeholders.join('')} COMMIT; VACUUM`);
    } catch (error) {
      if (classifyError(error) === 'damage') throw error;
      attempt(writer, 'ROLLBACK');
      this.#warn(`VACUUM of ${this.#path} failed: ${messageOf(error)}`);
    }
    this.dropVacuumPlaceholders();
    this.#checkpointAtBytes = 0;
  }

  /** Restores `sqlite_sequence` in the same transaction. It is also called on opening, because a crash can leave placeholders. */
  dropVacuumPlaceholders(): void {
    const objects = prepare(
      this.#writer,
      `SELECT type, name FROM main.sqlite_schema WHERE name GLOB 'kontiki_vacuum_*'`,
    ).all();
    if (objects.length === 0) return;
    const restore = objects.some(({ name }) => name === SAVED_SEQUENCE) ? RESTORE_SEQUENCE : '';
    const drops = objects.map(({ type, name }) => `DROP ${type} main.${name};`);
    this.#writer.exec(`BEGIN; ${restore} ${drops.join('')} COMMIT`);
  }

  /** Makes all commits durable. SQLite has synced the database file before it reused any frame of the WAL. */
  sync(): Promise<void> {
    return this.#onFile('wal', (file) => file.sync());
  }

  /**
   * Returns the chunks of the committed state. Later commits do not change them.
   *
   * @param verify - Called after the last chunk. If it rejects, so does the iterator.
   */
  snapshot(verify: () => Promise<void>): AsyncIterableIterator<Uint8Array> {
    const part = (name: 'database' | 'wal', length: number): SnapshotPart => ({
      length,
      file: { read: (offset, bytes) => this.#onFile(name, (file) => file.read(offset, bytes)) },
    });
    // Measuring the WAL would resume the checkpoint, and fill the disk.
    if (this.#isCheckpointPostponed)
      throw new Error(`the disk has no room for a checkpoint of ${this.#path}`);
    const walBytes = this.#passiveCheckpoint();
    const [pages = 0, pageBytes = 0] = ['page_count', 'page_size'].map((name) =>
      Number(prepare(this.#writer, `PRAGMA ${name}`).get()?.[name]),
    );
    const chunks = encodeSnapshot(part('database', pages * pageBytes), part('wal', walBytes), pageBytes);
    const hold: Hold = { untilWalBytes: walBytes + ABANDONED_BYTES };
    this.#holds.add(hold);
    const release = (): IteratorResult<Uint8Array> => {
      this.#holds.delete(hold);
      return { done: true, value: undefined };
    };
    // A generator would not release the hold if it were closed before its first chunk.
    const iterator: AsyncIterableIterator<Uint8Array> = {
      [Symbol.asyncIterator]: () => iterator,
      return: async () => release(),
      next: async () => {
        if (!this.#holds.has(hold)) throw new Error('the snapshot of the SQLite database was read too late');
        hold.untilWalBytes = Number.POSITIVE_INFINITY;
        try {
          const step = await chunks.next();
          return step.done === true ? await verify().then(release) : step;
        } catch (error) {
          release();
          throw error;
        }
      },
    };
    return iterator;
  }

  /** Runs `body` on a connection that keeps seeing the state as it is committed now. */
  read<T>(body: (view: ReadView) => Promise<T>): Promise<T> {
    return this.#tracked(async () => {
      const reader = this.openReader();
      const hold: Hold = { untilWalBytes: Number.POSITIVE_INFINITY };
      this.#holds.add(hold);
      try {
        reader.exec(BEGIN_READ);
        const [commits, walBytes] = [this.#commits, this.#size.committedWalBytes];
        return await body({
          reader,
          walGrowthBytes: () =>
            this.#commits === commits ? 0 : Math.max(1, this.#size.committedWalBytes - walBytes),
          assertOpen: () => this.#assertOpen(),
        });
      } finally {
        this.#holds.delete(hold);
        this.closeReader(reader);
      }
    });
  }

  /**
   * Call it last before `close` if the file will be renamed. A driver may keep a closed connection until its
   * statements are garbage-collected, and SQLite shares one WAL index among a process's connections to an inode. The
   * next connection would then update the index of the old name, and other processes would never see its commits.
   */
  leaveWalMode(): void {
    this.closeReader(this.#pin);
    if (prepare(this.#writer, 'PRAGMA journal_mode = DELETE').get()?.journal_mode !== 'delete')
      throw new Error(`SQLite could not checkpoint ${this.#path}`);
  }

  /** Rolls back the open transaction, and ends the snapshots and digests in progress with an error. */
  async close(): Promise<void> {
    this.#isClosed = true;
    await Promise.allSettled(this.#pending);
    // A driver may keep a closed connection, and its transaction, until its statements are garbage-collected.
    for (const connection of this.#connections) attempt(connection, 'ROLLBACK');
    if (this.#files.length > 0) {
      await this.#cutWalTail();
      attempt(this.#writer, 'PRAGMA busy_timeout = 0; PRAGMA wal_checkpoint(TRUNCATE)');
    }
    // Closing any descriptor of a file releases the process's POSIX locks on it, so the connections go first.
    const closed = [...[...this.#connections].reverse(), ...this.#files.splice(0)].map(async (each) =>
      each.close(),
    );
    this.#connections.clear();
    for (const outcome of await Promise.allSettled(closed))
      if (outcome.status === 'rejected') throw outcome.reason;
  }

  async #open(checkpointBytes: number, walBytes: number | undefined): Promise<void> {
    const disk = this.#disk;
    const writer = this.#openConnection(writerSettings(checkpointBytes));
    this.#writer = writer;
    const { application_id: id } = prepare(writer, 'PRAGMA application_id').get() ?? {};
    if (id !== BigInt(APPLICATION_ID) && prepare(writer, 'SELECT 1 FROM sqlite_schema').get() !== undefined)
      throw foreignDatabase(this.#path);
    // SQLite gives a new WAL the permissions of the database file.
    for (const suffix of ['', '-wal', '-shm']) restrictFile(this.#path + suffix);
    this.#tempStore = hasTemporaryFiles(writer) ? 'DEFAULT' : 'MEMORY';
    // Each change of this setting also discards the temporary database.
    writer.exec(`PRAGMA temp_store = MEMORY; PRAGMA temp_store = ${this.#tempStore}`);
    if (prepare(writer, 'PRAGMA journal_mode = WAL').get()?.journal_mode !== 'wal')
      throw new Error(
        `SQLite cannot use WAL mode for ${this.#path}: connect() must open that file on a local disk`,
      );
    this.#size = new DatabaseSize(this.#path, writer, checkpointBytes);
    this.#pin = this.openReader();
    this.#pin.exec(BEGIN_READ);
    for (const path of [this.#path, `${this.#path}-wal`]) this.#files.push(await disk.open(path));
    await this.sync();
    if (walBytes === undefined) await this.#cutWalTail();
    else if (walBytes !== this.#committedWal().bytes)
      throw new Error('the write-ahead log in the snapshot of the SQLite database is damaged');
    // A new file must have its mark before it has a table, even if the checkpoint is postponed.
    if (id !== BigInt(APPLICATION_ID)) writer.exec(WRITE_ONE_FRAME);
    await this.#checkpoint();
    await disk.syncDirectory(dirname(this.#path));
  }

  /** A reader or a full disk can prevent the checkpoint that would free these frames. A failure only leaves them in place. */
  async #cutWalTail(): Promise<void> {
    const wal = this.#files[1];
    if (wal !== undefined && this.#size.hasSpilled) await cutWalTail(wal).catch(() => {});
  }

  /**
   * A checkpoint that does not fit is postponed until the next commit. That loses nothing, even if it has copied some pages,
   * because readers and recovery take them from the WAL until a checkpoint is complete. SQLite counts the pages of a pass whose
   * sync has failed as not copied, so the next attempt writes them again.
   */
  async #checkpoint(): Promise<void> {
    const size = this.#size;
    // `trimWal` does nothing while a checkpoint is postponed.
    if (this.#isCheckpointPostponed) await this.#onFile('wal', cutWalTail);
    this.#isCheckpointPostponed = true;
    try {
      if (!(await this.#hasSpaceFor(size.databaseBytes - size.fileBytes))) return;
      await this.#copyWal();
      this.#isCheckpointPostponed = false;
      // SQLite shortens the WAL only at the next commit, which an idle database would never make.
      if (this.#remainingBytes === 0 && size.walBytes > 1.5 * size.checkpointBytes)
        this.#writer.exec(WRITE_ONE_FRAME);
    } catch (error) {
      if (!(await this.#isOutOfSpace(error))) throw error;
    } finally {
      size.committedWalBytes = size.walBytes;
    }
  }

  async #isOutOfSpace(error: unknown): Promise<boolean> {
    if (!isWriteError(error)) return isOutOfSpace(error);
    return (await this.#tracked(() => probeQuota(this.#disk, dirname(this.#path), 0))) !== null;
  }

  async #hasSpaceFor(bytes: number): Promise<boolean> {
    if (bytes <= 0) return true;
    const space = await this.#tracked(() => this.#disk.space(dirname(this.#path)).catch(() => null));
    return space === null || bytes <= space.freeBytes;
  }

  /**
   * Copies the WAL into the database file. SQLite syncs both files during a checkpoint, on the calling thread. To
   * keep those syncs short without disabling them, the bulk is synced on the thread pool first.
   */
  async #copyWal(): Promise<void> {
    this.#pin.exec(`COMMIT; ${BEGIN_READ}`);
    // One frame beyond the pin keeps the first pass incomplete, and SQLite syncs the database file only after a
    // complete pass. A repeated attempt and one on a full disk do without it.
    try {
      if (this.#remainingBytes === 0 || this.#size.walBytes > this.#remainingBytes)
        this.#writer.exec(WRITE_ONE_FRAME);
    } catch (error) {
      if (!(await this.#isOutOfSpace(error))) throw error;
    }
    await this.sync();
    this.#passiveCheckpoint();
    await this.#onFile('database', (file) => file.sync());
    this.#pin.exec('COMMIT');
    let remainingBytes: number;
    try {
      remainingBytes = this.#passiveCheckpoint();
    } finally {
      this.#pin.exec(BEGIN_READ);
    }
    // A reader in another process can block the checkpoint. The WAL then grows until an attempt meets no reader.
    this.#remainingBytes = remainingBytes;
    this.#forcedBytes = Math.min(this.#forcedBytes, remainingBytes);
    this.#checkpointAtBytes = remainingBytes + this.#size.checkpointBytes;
  }

  /** Checkpoints as far as the readers allow. Returns the length of the WAL, or 0 if all of it is copied. */
  #passiveCheckpoint(): number {
    const { bytes, isCopied } = this.#committedWal();
    return isCopied ? 0 : bytes;
  }

  /** Measures the WAL by a passive checkpoint, which is the only way that every version of SQLite offers. */
  #committedWal(): { readonly bytes: number; readonly isCopied: boolean } {
    const { log, checkpointed } = prepare(this.#writer, 'PRAGMA main.wal_checkpoint(PASSIVE)').get() ?? {};
    if (Number(log) < 0) throw new Error(`another process is running a checkpoint of ${this.#path}`);
    const pageBytes = Number(prepare(this.#writer, 'PRAGMA page_size').get()?.page_size);
    return {
      bytes: log === 0n ? 0 : WAL_HEADER_BYTES + Number(log) * (FRAME_HEADER_BYTES + pageBytes),
      isCopied: log === checkpointed,
    };
  }

  #openConnection(settings: string): DriverConnection {
    const connection = this.#connect(this.#path);
    this.#connections.add(connection);
    // A reader in another process takes the write lock for an instant when it sees a half-written WAL index.
    connection.exec(`PRAGMA busy_timeout = ${BUSY_TIMEOUT_MS}; ${settings}`);
    return connection;
  }

  #onFile<T>(name: 'database' | 'wal', operation: (file: DiskFile) => Promise<T>): Promise<T> {
    return this.#tracked(() => operation(this.#files[name === 'database' ? 0 : 1] as DiskFile));
  }

  async #tracked<T>(operation: () => Promise<T>): Promise<T> {
    this.#assertOpen();
    const promise = operation();
    this.#pending.add(promise);
    const result = await promise.finally(() => this.#pending.delete(promise));
    this.#assertOpen();
    return result;
  }

  #assertOpen(): void {
    if (this.#isClosed) throw new Error('the SQLite database was closed or replaced');
  }
}

/** The file may be in use by its own program, so it is neither moved nor changed. */
export function foreignDatabase(path: string): Error {
  return new Error(`${path} was not created by kontiki/sqlite: move it away, or use another directory`);
}

/**
 * The journal of a savepoint spills into a temporary file at 64 KiB, and a failure there would stop every replica. A
 * child process keeps such files in the database's directory, but in the application's process the place is not ours to set.
 */
function hasTemporaryFiles(connection: DriverConnection): boolean {
  try {
    connection.exec('PRAGMA temp.cache_size = 1; CREATE TEMP TABLE kontiki_probe AS SELECT zeroblob(200000)');
    return true;
  } catch {
    return false;
  } finally {
    attempt(connection, 'DROP TABLE IF EXISTS temp.kontiki_probe');
  }
}

const EXTERNAL_CONTENT = "SELECT 1 FROM sqlite_schema WHERE sql LIKE 'CREATE VIRTUAL TABLE%content%'";

/** Runs SQL that fails if no transaction is open, or whose work the next opening repeats. */
function attempt(connection: DriverConnection, sql: string): void {
  try {
    connection.exec(sql);
  } catch {
    // The connection is closed next in any case.
  }
}

const UNINDEXED_TABLES = `SELECT name FROM pragma_table_list WHERE schema = 'main' AND type = 'table' AND NOT wr
  AND name NOT GLOB 'sqlite_*' AND name NOT IN (SELECT tbl_name FROM main.sqlite_schema WHERE type = 'index')`;

const HAS_SEQUENCE = `SELECT 1 FROM main.sqlite_schema WHERE name = 'sqlite_sequence'`;
const IS_SEQUENCE_MISNUMBERED =
  'SELECT min(rowid) <> 1 OR max(rowid) <> count(*) AS answer FROM main.sqlite_sequence';
const SAVED_SEQUENCE = 'kontiki_vacuum_rowids';
const SAVE_SEQUENCE = `CREATE TABLE main.${SAVED_SEQUENCE} (id INTEGER PRIMARY KEY, name, seq);
  INSERT INTO main.${SAVED_SEQUENCE} SELECT rowid, name, seq FROM main.sqlite_sequence;`;
const RESTORE_SEQUENCE = `DELETE FROM main.sqlite_sequence;
  INSERT INTO main.sqlite_sequence (rowid, name, seq) SELECT id, name, seq FROM main.${SAVED_SEQUENCE};`;
const RENUMBER_SEQUENCE = `${SAVE_SEQUENCE}
  DELETE FROM main.sqlite_sequence;
  INSERT INTO main.sqlite_sequence (name, seq) SELECT name, seq FROM main.${SAVED_SEQUENCE} ORDER BY id;
  DROP TABLE main.${SAVED_SEQUENCE};`;

const BEGIN_READ = 'BEGIN; PRAGMA user_version';
const WRITE_ONE_FRAME = `PRAGMA application_id = ${APPLICATION_ID}`;

/** SQLite truncates the WAL to `journal_size_limit` when it reuses it, so a larger file means a due checkpoint. */
const writerSettings = (checkpointBytes: number): string => `
  PRAGMA synchronous = NORMAL;
  PRAGMA checkpoint_fullfsync = ON;
  PRAGMA wal_autocheckpoint = 0;
  PRAGMA journal_size_limit = ${checkpointBytes};
  PRAGMA secure_delete = ON;
  PRAGMA foreign_keys = ON;
  PRAGMA trusted_schema = ON`;
