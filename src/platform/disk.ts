import type { NameFolding } from './file-names.ts';

/**
 * The platform interface for disk access: a minimal file system with POSIX durability guarantees and no more.
 * File contents are durable after `sync`, and directory entries are durable after `syncDirectory` on their
 * directory.
 *
 * Paths are absolute or relative. A path in the system's notation may be extended with `/` as the separator.
 * Methods reject with an error like `NodeJS.ErrnoException`, whose `code` is the usual one (`ENOENT`, `EIO`,
 * `ENOSPC`, `EEXIST`, ...).
 *
 * On Windows, removing or replacing a file waits until the file is closed, and a directory with an open file
 * cannot be renamed.
 */
export interface Disk {
  /**
   * How many zero bytes to preallocate after a small append to a file that keeps growing by small appends.
   * Later writes overwrite the zeros, so their syncs need not persist a new file length or block allocation.
   * If absent, nothing is preallocated.
   */
  readonly zerosAheadBytes?: number;
  /** How often a running replica checks that no other program has deleted its files. If absent, it never does. */
  readonly checkIntervalMs?: number | undefined;
  /**
   * Opens a file for reading and writing. `create` creates the file if it is missing, and `exclusive` rejects
   * with EEXIST if it exists. `readOnly`, which cannot be combined with those, also opens a file without
   * write permission; methods that modify the file then reject. A file that is created with `isPrivate` can be read only by its owner.
   */
  open(
    path: string,
    options?: { create?: boolean; exclusive?: boolean; readOnly?: boolean; isPrivate?: boolean },
  ): Promise<DiskFile>;
  /**
   * Returns the names in a directory, sorted by UTF-16 code unit. Rejects with ENOENT if the directory is
   * missing, or ENOTDIR if it is a file.
   */
  list(directory: string): Promise<string[]>;
  /** Creates a directory and any missing parents. Does nothing if it already exists. */
  makeDirectory(directory: string): Promise<void>;
  /**
   * Renames a file or directory. A file replaces an existing file at `to`; for a directory, `to` must be
   * missing or an empty directory. The rename is durable after `syncDirectory` on the parent of `to`.
   */
  rename(from: string, to: string): Promise<void>;
  /** Removes a file. Rejects with ENOENT if it does not exist. */
  remove(path: string): Promise<void>;
  /**
   * Removes an empty directory. Rejects with ENOENT if it does not exist, or ENOTEMPTY if it is not empty.
   */
  removeDirectory(directory: string): Promise<void>;
  syncDirectory(directory: string): Promise<void>;
  /**
   * Returns the current free and total space of the file system that contains the directory. Both are
   * `Infinity` if it reports no limit.
   */
  space(directory: string): Promise<DiskSpace>;
  /**
   * Finds out which other spellings reach an existing file, whose name must be in lower case. If the method is
   * absent, all names are distinct.
   */
  nameFolding?(directory: string, name: string): Promise<NameFolding>;
  /** Returns a number that differs between an open file and a copy that has taken its place, such as its inode. */
  fileId?(path: string): Promise<bigint>;
  /**
   * Locks a directory exclusively until the lock is released or the process exits for any reason. Rejects
   * with code `ELOCKED` if another process, or this one, holds the lock.
   *
   * With `unchanged`, no file in the directory is modified. A directory that has never been locked then has
   * no lock file to hold, so another process can lock it in the meantime. If one does, `release` rejects with
   * `ELOCKED`.
   */
  lock(directory: string, options?: { unchanged?: boolean }): Promise<DirectoryLock>;
}

export interface DiskSpace {
  /** The free bytes of the file system that are available to this process. */
  readonly freeBytes: number;
  /** The capacity of the file system in bytes, used and free. */
  readonly totalBytes: number;
}

export interface DiskFile {
  /** Returns the size of the file in bytes. */
  size(): Promise<number>;
  /**
   * Reads `length` bytes at `offset`, or fewer at the end of the file. The caller owns the returned array.
   */
  read(offset: number, length: number): Promise<Uint8Array>;
  /**
   * Appends all of `data`. The write is not durable until `sync`. The caller must not modify `data` until the
   * promise resolves.
   */
  append(data: Uint8Array): Promise<void>;
  /**
   * Writes all of `data` at `offset`, extending the file if necessary. The write is not durable until `sync`.
   */
  write(offset: number, data: Uint8Array): Promise<void>;
  /** Truncates the file to `length` bytes. The change is not durable until `sync`. */
  truncate(length: number): Promise<void>;
  /** Makes all earlier writes durable (fdatasync). If it rejects, it is unknown which of them are durable. */
  sync(): Promise<void>;
  close(): Promise<void>;
}

export interface DirectoryLock {
  /**
   * Releases the directory lock. Afterwards any process, including this one, can lock the directory again,
   * even if a disk error occurred during the release.
   */
  release(): Promise<void>;
}

/** A rejection handler that turns "no such file" into null, and rethrows every other error. */
export function nullWhenMissing(error: { readonly code?: unknown }): null {
  if (error.code === 'ENOENT') return null;
  throw error;
}
