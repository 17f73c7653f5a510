import { dirname, join } from 'node:path';
import { quarantineFiles } from '../../node/persistence/quarantine.ts';
import { type DirectoryLock, type Disk, type DiskFile, nullWhenMissing } from '../../platform/disk.ts';
import { isOutOfSpaceError } from '../../platform/files/free-space.ts';
import { createMarkerFile, fileNamesIn, fileSizeOf } from '../../platform/files/node-file-probes.ts';
import { messageOf } from '../../platform/thrown-value.ts';
import {
  isQuarantineName,
  quarantinedFolders,
  STATE_QUARANTINE,
} from '../../storage/disk/quarantined-folders.ts';
import type { QuarantinedCopy } from '../../storage/local-files.ts';
import { QUOTA_PROBE } from './quota.ts';
import { decodeSnapshot } from './snapshot-format.ts';
import { APPLICATION_ID, foreignDatabase } from './wal-database.ts';

/** The database in use. */
const CURRENT = 'state.db';
/** A database that is being restored. It is deleted after a crash. */
const STAGED = 'staged.db';
/** A database that is built only for a comparison. It is deleted after a crash too. */
const SCRATCH = 'kontiki-scratch.db';
/** A restored database that is complete and durable. It replaces the current one, also after a crash. */
const READY = 'ready.db';
/** Exists if SQLite has reported that the current database is corrupt. */
const DAMAGED = 'damaged';
/** The position of the application id in the header of an SQLite database. */
const APPLICATION_ID_AT = 68;

/** Lets a restore wait for disk space instead of failing. */
export interface SpaceWaiter {
  untilFree(bytes: number): Promise<void>;
  beforeRetry(): Promise<void>;
}

/** The locked directory of a database. It replaces the database's files atomically. */
export class StateDirectory {
  readonly path: string;
  readonly currentPath: string;
  readonly stagedPath: string;
  readonly scratchPath: string;
  readonly #disk: Disk;
  #lock: DirectoryLock | null = null;

  constructor(disk: Disk, directory: string) {
    this.#disk = disk;
    this.path = directory;
    this.currentPath = this.#pathOf(CURRENT);
    this.stagedPath = this.#pathOf(STAGED);
    this.scratchPath = this.#pathOf(SCRATCH);
  }

  /**
   * Locks the directory, and completes or undoes an interrupted restore.
   *
   * @param keepsStaged - True if another process of this member may be staging a snapshot.
   * @returns The reason why the database must not be opened, or null.
   */
  async open(keepsStaged = false): Promise<string | null> {
    await this.#disk.makeDirectory(this.path);
    this.#lock = await this.#disk.lock(this.path);
    const names = await this.#disk.list(this.path);
    for (const name of [STAGED, READY]) if (names.includes(name)) await this.#refuseForeign(name);
    if (!keepsStaged) await this.removeStaged();
    if (names.includes(QUOTA_PROBE)) await this.#remove(QUOTA_PROBE);
    if (names.includes(READY)) await this.#installReady();
    else if (names.includes(DAMAGED)) return `an earlier run found ${this.currentPath} unusable`;
    // SQLite would delete such a WAL.
    const hasOnlyWal = fileSizeOf(this.currentPath) === 0 && fileSizeOf(`${this.currentPath}-wal`) > 0;
    return hasOnlyWal ? `${this.currentPath} is missing or empty, but its write-ahead log is not` : null;
  }

  async close(): Promise<void> {
    await this.#lock?.release();
    this.#lock = null;
  }

  /** Makes the next `open` report damage, which SQLite would find only when it reads the same page again. */
  markDamaged(error: unknown): void {
    createMarkerFile(this.#pathOf(DAMAGED), `${messageOf(error)}\n`);
  }

  /** Writes a snapshot to the staged database and its WAL, and returns the length of the WAL. */
  async stage(chunks: AsyncIterable<Uint8Array>, space?: SpaceWaiter): Promise<number> {
    const options = { create: true, exclusive: true };
    const database = await this.#disk.open(this.stagedPath, options);
    try {
      const wal = await this.#disk.open(`${this.stagedPath}-wal`, options);
      const files = { database: space ? retrying(database, space) : database, wal };
      const walBytes = await decodeSnapshot(chunks, files, (bytes) => space?.untilFree(bytes)).finally(() =>
        wal.close(),
      );
      await database.sync();
      return walBytes;
    } finally {
      await database.close();
    }
  }

  /** Replaces the current database with the staged one. Both must be closed, which empties the staged WAL. */
  async installStaged(): Promise<void> {
    if (fileSizeOf(`${this.stagedPath}-wal`) > 0)
      throw new Error(`SQLite could not checkpoint ${this.stagedPath}`);
    await this.#disk.rename(this.stagedPath, this.#pathOf(READY));
    await this.#disk.syncDirectory(this.path);
    await this.#installReady();
  }

  removeStaged(): Promise<void> {
    return this.#remove(STAGED, ...companionsOf(STAGED), SCRATCH, ...companionsOf(SCRATCH));
  }

  /** The database file goes first, because without its WAL it could be a mixture of two states. */
  async removeCurrent(): Promise<void> {
    await this.#remove(CURRENT);
    await this.#remove(...companionsOf(CURRENT), DAMAGED);
  }

  /** Moves the closed database into a folder beside it, and returns that folder. */
  async quarantineCurrent(): Promise<string> {
    const directory = this.path;
    const present = await this.#disk.list(directory);
    const names = [CURRENT, ...companionsOf(CURRENT), DAMAGED].filter((name) => present.includes(name));
    return quarantineFiles(this.#disk, { directory, names, parent: directory, prefix: STATE_QUARANTINE });
  }

  async quarantined(): Promise<QuarantinedCopy[]> {
    const hasAny = fileNamesIn(this.path).some((name) => isQuarantineName(name, STATE_QUARANTINE));
    return hasAny ? quarantinedFolders(this.#disk, this.path, STATE_QUARANTINE) : [];
  }

  /** A crash can leave a staged database without its header, but never with that of another program. */
  async #refuseForeign(name: string): Promise<void> {
    const file = await this.#disk.open(this.#pathOf(name), { readOnly: true });
    const header = Buffer.from(await file.read(0, APPLICATION_ID_AT + 4).finally(() => file.close()));
    const isUnwritten = name === STAGED && (header.length <= APPLICATION_ID_AT + 3 || header[0] === 0);
    const id = header.length > APPLICATION_ID_AT + 3 ? header.readUInt32BE(APPLICATION_ID_AT) : null;
    if (!isUnwritten && id !== APPLICATION_ID) throw foreignDatabase(this.#pathOf(name));
  }

  /** The old WAL must be gone before the rename, or SQLite would apply it to the new file. */
  async #installReady(): Promise<void> {
    await this.removeCurrent();
    await this.#disk.rename(this.#pathOf(READY), this.currentPath);
    await this.#disk.syncDirectory(this.path);
  }

  async #remove(...names: string[]): Promise<void> {
    const present = (await this.#disk.list(this.path)).filter((name) => names.includes(name));
    for (const name of present) await this.#disk.remove(this.#pathOf(name)).catch(nullWhenMissing);
    if (present.length > 0) await this.#disk.syncDirectory(this.path);
  }

  #pathOf(name: string): string {
    return join(this.path, name);
  }
}

/** Replaces a small file atomically and durably. */
export async function replaceFile(disk: Disk, path: string, text: string): Promise<void> {
  const staged = `${path}.new`;
  const file = await disk.open(staged, { create: true });
  try {
    await file.truncate(0);
    await file.append(Buffer.from(text));
    await file.sync();
  } finally {
    await file.close();
  }
  await disk.rename(staged, path);
  await disk.syncDirectory(dirname(path));
}

/** Appends to an empty file. A write that finds the disk full is repeated at the same offset. */
function retrying(file: DiskFile, space: SpaceWaiter): Pick<DiskFile, 'append'> {
  let offset = 0;
  const append = async (data: Uint8Array): Promise<void> => {
    try {
      await file.write(offset, data);
      offset += data.length;
    } catch (error) {
      if (!isOutOfSpaceError(error)) throw error;
      await space.beforeRetry();
      await append(data);
    }
  };
  return { append };
}

function companionsOf(name: string): string[] {
  return [`${name}-wal`, `${name}-shm`, `${name}-journal`];
}
