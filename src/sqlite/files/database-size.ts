import { fileSizeOf } from '../../platform/files/node-file-probes.ts';
import { type DriverConnection, type DriverStatement, prepare } from '../base/driver.ts';

/** SQLite's highest limit on the number of pages. */
const PAGES_MAX = 0xfffffffe;
const HEADROOM_CHECKPOINTS = 3;

export interface Pages {
  /** The size of all pages, including those of the open transaction. */
  readonly databaseBytes: number;
  /** The size of the pages that are not free. */
  readonly usedBytes: number;
}

export interface Footprint extends Pages {
  /** An upper estimate of the WAL that the open transaction takes at its commit. It is 0 unless that has spilled. */
  readonly writtenBytes: number;
}

/** Measures and limits the disk space of a database in WAL mode. */
export class DatabaseSize implements Pages {
  /** The size of the WAL at which it is copied into the database file. */
  readonly checkpointBytes: number;
  /** The size of the WAL's file after the latest commit or checkpoint. */
  committedWalBytes = 0;
  /** The footprint of a trial that has rolled itself back. */
  undone: Footprint | null = null;
  readonly #path: string;
  readonly #writer: DriverConnection;
  readonly #pageBytes: number;
  readonly #pragmas = new Map<string, DriverStatement>();

  constructor(path: string, writer: DriverConnection, checkpointBytes: number) {
    this.#path = path;
    this.#writer = writer;
    this.checkpointBytes = checkpointBytes;
    this.#pageBytes = this.#pragma('page_size');
  }

  get fileBytes(): number {
    return fileSizeOf(this.#path);
  }

  get walBytes(): number {
    return fileSizeOf(`${this.#path}-wal`);
  }

  get databaseBytes(): number {
    return this.#pragma('page_count') * this.#pageBytes;
  }

  get usedBytes(): number {
    return this.databaseBytes - this.#freeBytes;
  }

  /** The space that the WAL keeps for ordinary writes. It goes on growing while a snapshot or a digest delays its checkpoint. */
  get headroomBytes(): number {
    return HEADROOM_CHECKPOINTS * this.checkpointBytes;
  }

  /** Whether the committed WAL is larger than a checkpoint leaves it. */
  get isWalLong(): boolean {
    return this.committedWalBytes > 1.5 * this.checkpointBytes;
  }

  get footprint(): Footprint {
    const { databaseBytes } = this;
    const usedBytes = databaseBytes - this.#freeBytes;
    // A WAL of the usual size may have been restarted, so all of it can belong to this transaction.
    const earlierBytes = this.isWalLong ? this.committedWalBytes : 0;
    const writtenBytes = this.hasSpilled ? this.walBytes - earlierBytes + this.checkpointBytes / 2 : 0;
    return { databaseBytes, usedBytes, writtenBytes };
  }

  /** Whether the open transaction has outgrown the page cache, and has enlarged the WAL beyond its usual size. */
  get hasSpilled(): boolean {
    return this.walBytes > Math.max(this.committedWalBytes, this.checkpointBytes);
  }

  /** The most space that the files take during a `VACUUM`, which copies the pages in use to a temporary file and the WAL. */
  get vacuumPeakBytes(): number {
    return this.databaseBytes + this.walBytes + 2 * this.usedBytes;
  }

  /** `footprint` cannot see the pages in the cache, and assumes that they take at most half of `checkpointBytes`. */
  limitCache(): void {
    this.#writer.exec(`PRAGMA main.cache_size = -${Math.ceil(this.checkpointBytes / 2048)}`);
  }

  /** Makes a statement fail with `SQLITE_FULL` if it adds a page beyond this size. */
  limit(bytesMax: number): void {
    const pages = Math.max(1, Math.min(Math.floor(bytesMax / this.#pageBytes), PAGES_MAX));
    this.#writer.exec(`PRAGMA main.max_page_count = ${pages}`);
  }

  get #freeBytes(): number {
    return this.#pragma('freelist_count') * this.#pageBytes;
  }

  #pragma(name: string): number {
    const statement = this.#pragmas.get(name) ?? prepare(this.#writer, `PRAGMA main.${name}`);
    this.#pragmas.set(name, statement);
    return Number(statement.all()[0]?.[name]);
  }
}
