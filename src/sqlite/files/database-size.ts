import { fileSizeOf } from '../../platform/files/node-file-probes.ts';
import { type DriverConnection, prepare } from '../driver.ts';

/** SQLite's highest limit on the number of pages. */
const PAGES_MAX = 0xfffffffe;

/** Measures and limits the disk space of a database in WAL mode. */
export class DatabaseSize {
  /** The size of the WAL at which it is copied into the database file. */
  readonly checkpointBytes: number;
  /** The size of the WAL's file after the latest commit or checkpoint. */
  committedWalBytes = 0;
  readonly #path: string;
  readonly #writer: DriverConnection;
  readonly #pageBytes: number;
  #undonePeakBytes = 0;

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

  /** The size of all pages, including those of the open transaction. */
  get databaseBytes(): number {
    return this.#pragma('page_count') * this.#pageBytes;
  }

  /** Whether the open transaction has outgrown the page cache, and has enlarged the WAL beyond its usual size. */
  get hasSpilled(): boolean {
    return this.walBytes > Math.max(this.committedWalBytes, this.checkpointBytes);
  }

  /** The most space that the files take during a `VACUUM`, which copies the pages in use to a temporary file and the WAL. */
  get vacuumPeakBytes(): number {
    const { databaseBytes } = this;
    return (
      databaseBytes + this.walBytes + 2 * (databaseBytes - this.#pragma('freelist_count') * this.#pageBytes)
    );
  }

  /** `takePeakBytes` cannot see the pages in the cache, and assumes that they take at most half of `checkpointBytes`. */
  limitCache(): void {
    this.#writer.exec(`PRAGMA main.cache_size = -${Math.ceil(this.checkpointBytes / 2048)}`);
  }

  /** Makes a statement fail with `SQLITE_FULL` if it adds a page beyond this size. */
  limit(bytesMax: number): void {
    const pages = Math.max(1, Math.min(Math.floor(bytesMax / this.#pageBytes), PAGES_MAX));
    this.#writer.exec(`PRAGMA main.max_page_count = ${pages}`);
  }

  /** Call it before a trial rolls itself back, so that `takePeakBytes` includes it. */
  notePeak(): void {
    this.#undonePeakBytes = this.takePeakBytes(0);
  }

  /** Estimates the most space that the files take if the open transaction is committed. It is 0 unless that has spilled further. */
  takePeakBytes(earlierWalBytes: number): number {
    const undone = this.#undonePeakBytes;
    this.#undonePeakBytes = 0;
    if (!this.hasSpilled || this.walBytes <= earlierWalBytes) return undone;
    // A page in the WAL needs its space again: in the file if it is new, and otherwise in the journal of its savepoint.
    return this.fileBytes + 2 * (this.walBytes + this.checkpointBytes / 2);
  }

  #pragma(name: string): number {
    return Number(prepare(this.#writer, `PRAGMA main.${name}`).get()?.[name]);
  }
}
