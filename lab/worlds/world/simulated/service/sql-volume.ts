import fs from 'node:fs';
import { dirname, join } from 'node:path';
import { fileSizeOf } from '../../../../../src/platform/files/node-file-probes.ts';
import { sampleFates } from '../disk/fate.ts';
import type { SimulatedRandom } from '../engine/random.ts';

export const PAGE_BYTES = 4096;
const WAL_HEADER_BYTES = 32;
const FRAME_BYTES = 24 + PAGE_BYTES;
const EMPTY: Buffer = Buffer.alloc(0);

/** The real files of a simulated database: how much space they take, and which of their bytes are durable. */
export class SqlVolume {
  readonly directory: string;
  /** Whether Kontiki has moved its pin past the last commit. At other times, a checkpoint can only measure the WAL. */
  isPinAtEnd = false;
  /** The most that the files may take. As with a user's quota, the free space of the disk does not show it. */
  quotaBytes = Number.POSITIVE_INFINITY;
  /** The content of each file at its latest sync, and the number of that sync. */
  #durable = new Map<string, { readonly content: Buffer; readonly sync: number }>();
  #syncs = 0;
  #usedBytes: number | null = null;
  #databaseBytes: number | null = null;

  constructor(directory: string) {
    this.directory = directory;
  }

  get usedBytes(): number {
    this.#usedBytes ??= this.#names().reduce((sum, name) => sum + fileSizeOf(join(this.directory, name)), 0);
    return this.#usedBytes;
  }

  /** The size of the database's pages, including those that are committed only in its WAL. */
  get databaseBytes(): number {
    const path = join(this.directory, 'state.db');
    this.#databaseBytes ??= Math.max(fileSizeOf(path), PAGE_BYTES * pagesAfter(contentOf(`${path}-wal`)));
    return this.#databaseBytes;
  }

  /** Call it whenever the size of a file may have changed. */
  onChanged(): void {
    this.#databaseBytes = null;
    this.#usedBytes = null;
  }

  /** Lists the files, except for the index of the WAL. A driver may delete that when it is garbage-collected. */
  #names(folder = ''): string[] {
    if (!fs.existsSync(this.directory)) return [];
    return fs
      .readdirSync(join(this.directory, folder), { withFileTypes: true })
      .flatMap((one) => (one.isDirectory() ? this.#names(join(folder, one.name)) : join(folder, one.name)))
      .filter((name) => !name.endsWith('-shm'))
      .sort();
  }

  /** Begins a sync, and returns the function that completes it. It covers only what is written already. */
  beginSync(path: string): () => void {
    const [content, sync] = [contentOf(path), ++this.#syncs];
    return () => {
      if (sync > (this.#durable.get(path)?.sync ?? 0)) this.#durable.set(path, { content, sync });
    };
  }

  sync(path: string): void {
    this.beginSync(path)();
  }

  isDurable(path: string): boolean {
    return contentOf(path).equals(this.#durable.get(path)?.content ?? EMPTY);
  }

  /** Call it after a file was renamed, or removed if `to` is absent. */
  onMoved(from: string, to?: string): void {
    const content = this.#durable.get(from)?.content ?? EMPTY;
    if (to !== undefined) this.#durable.set(to, { content, sync: ++this.#syncs });
    this.sync(from);
  }

  read(): [name: string, bytes: Buffer][] {
    return this.#names().map((name) => [name, contentOf(join(this.directory, name))]);
  }

  writeDurably(name: string, bytes: Buffer): void {
    const path = join(this.directory, name);
    fs.mkdirSync(dirname(path), { recursive: true });
    fs.writeFileSync(path, bytes);
    this.sync(path);
    this.onChanged();
  }

  /** Undoes what the closing of a killed process's connections writes and syncs. */
  preserveDuring(close: () => void): void {
    // The power can fail before Kontiki has created the directory.
    if (!fs.existsSync(this.directory)) {
      close();
      return;
    }
    const [image, durable] = [`${this.directory}-image`, new Map(this.#durable)];
    fs.cpSync(this.directory, image, { recursive: true, filter: (path) => !path.endsWith('-shm') });
    close();
    fs.rmSync(this.directory, { recursive: true });
    fs.renameSync(image, this.directory);
    this.#durable = durable;
    this.onChanged();
  }

  /**
   * Gives a staged database new inodes if a dead writer still has it open. A real process takes its locks with it, but
   * here the driver may keep a closed connection, which would prevent the next writer from leaving WAL mode.
   */
  unlockStaged(): void {
    const staged = join(this.directory, 'staged.db');
    if (!fs.existsSync(`${staged}-shm`)) return;
    fs.rmSync(`${staged}-shm`);
    for (const path of [staged, `${staged}-wal`].filter((one) => fs.existsSync(one))) {
      fs.copyFileSync(path, `${path}-image`);
      fs.renameSync(`${path}-image`, path);
    }
    this.onChanged();
  }

  /** Keeps, loses or tears each unsynced page and frame. No connection may be open. */
  losePower(random: SimulatedRandom): void {
    for (const [name, current] of this.read()) {
      const durable = this.#durable.get(join(this.directory, name))?.content ?? EMPTY;
      if (!current.equals(durable))
        this.writeDurably(name, survivorOf(current, durable, name.endsWith('-wal'), random));
    }
  }
}

/** The frames of a WAL have random salts, so the fates are drawn by position, and a seed always has the same effect. */
function survivorOf(current: Buffer, durable: Buffer, isWal: boolean, random: SimulatedRandom): Buffer {
  // SQLite syncs the header of a WAL as soon as it has written it.
  const [start, unitBytes] = isWal ? [WAL_HEADER_BYTES, FRAME_BYTES] : [0, PAGE_BYTES];
  const earlier = Buffer.concat([durable], current.length);
  const left = Buffer.from(current);
  const fates = sampleFates(Math.max(0, Math.ceil((current.length - start) / unitBytes)), random);
  for (const [at, fate] of fates.entries()) {
    const end = Math.min(start + (at + 1) * unitBytes, current.length);
    const from = start + at * unitBytes + (fate === 'torn' ? PAGE_BYTES / 2 : 0);
    if (fate !== 'kept' && from < end) earlier.copy(left, from, from, end);
  }
  return left;
}

/**
 * Returns the most pages that the database has after any commit in a WAL. A commit's last frame holds that number, and
 * frames from before the WAL's last restart have other salts than its header.
 */
function pagesAfter(wal: Buffer): number {
  let pages = 0;
  for (let at = WAL_HEADER_BYTES; at + FRAME_BYTES <= wal.length; at += FRAME_BYTES)
    if (wal.compare(wal, 16, 24, at + 8, at + 16) === 0) pages = Math.max(pages, wal.readUInt32BE(at + 4));
  return pages;
}

function contentOf(path: string): Buffer {
  return fs.existsSync(path) ? fs.readFileSync(path) : EMPTY;
}
