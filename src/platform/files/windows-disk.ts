import { lstat } from 'node:fs/promises';
import { resolve } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Disk, DiskFile } from '../disk.ts';
import { codeOf } from '../thrown-value.ts';

/** The pauses between the attempts of an operation that another program's handle may be blocking. */
const RETRY_DELAYS_MS = [1, 4, 15, 30, 50, 100, 200, 400, 800, 1_600];

/** The errors with which Windows refuses to flush a directory, as opposed to failing while it does so. */
const UNFLUSHABLE: ReadonlySet<unknown> = new Set(['EPERM', 'EACCES', 'EISDIR', 'EINVAL', 'ENOTSUP']);

/** The operating system calls that `windowsDisk` needs besides the disk. */
export interface WindowsSystem {
  /** Returns what has this name, or null if the name is free. A file whose deletion is pending counts. */
  kindOf(path: string): Promise<'directory' | 'file' | null>;
  sleep(ms: number): Promise<void>;
}

/**
 * Gives a disk on Windows the POSIX behavior that `Disk` promises. The differences follow from the calls that
 * libuv makes (`src/win/fs.c`):
 *
 * - A rename is `MoveFileExW`, which fails with EPERM if the target is open or is a directory.
 * - Before libuv 1.49, and on file systems other than NTFS, deleting an open file only marks it. Until the last
 *   handle is closed, the name stays listed and cannot be opened, and a directory sync cannot make the deletion
 *   durable.
 *
 * So replacing or removing a file first waits until this disk has closed it. Virus scanners and indexers also
 * hold files for short periods. Those handles cannot be observed, so a refused operation is retried for about
 * three seconds.
 */
export function windowsDisk(disk: Disk, system: WindowsSystem = nodeSystem): Disk {
  const names = new NameLocks();

  async function retry<T>(operation: () => Promise<T>): Promise<T> {
    for (const delayMs of RETRY_DELAYS_MS) {
      try {
        return await operation();
      } catch (error) {
        if (codeOf(error) !== 'EPERM' && codeOf(error) !== 'EBUSY') throw error;
      }
      await system.sleep(delayMs);
    }
    return operation();
  }

  async function remove(path: string, operation: () => Promise<void>): Promise<void> {
    await retry(operation);
    await retry(async () => {
      if ((await system.kindOf(path)) === null) return;
      const message = `EBUSY: ${path} cannot be deleted while another program has it open`;
      throw Object.assign(new Error(message), { code: 'EBUSY' });
    });
  }

  return {
    ...disk,
    async open(path, options) {
      const release = await names.share(path);
      try {
        return releasingOnClose(await retry(() => disk.open(path, options)), release);
      } catch (error) {
        release();
        throw error;
      }
    },
    async makeDirectory(directory) {
      // Creating the root of a drive fails with EPERM, although it exists.
      if ((await system.kindOf(directory)) !== 'directory') await disk.makeDirectory(directory);
    },
    rename: (from, to) =>
      names.exclusively(to, async () => {
        // A crash between the two steps loses only an empty directory.
        if ((await system.kindOf(to)) === 'directory' && (await system.kindOf(from)) === 'directory') {
          await remove(to, () => disk.removeDirectory(to));
        }
        await retry(() => disk.rename(from, to));
      }),
    remove: (path) => names.exclusively(path, () => remove(path, () => disk.remove(path))),
    removeDirectory: (directory) => remove(directory, () => disk.removeDirectory(directory)),
  };
}

/**
 * Returns whether a failed directory sync on Windows can be ignored.
 *
 * A sync is `FlushFileBuffers`, which commits a handle's pending metadata and flushes the drive's cache. It
 * accepts a directory, provided that the handle has write access. That makes new names, renames and deletions
 * durable, as `fsync` does on POSIX. The flush is refused in two cases:
 *
 * - The user may not write to the directory, as with the parent of `C:\data`. The storage only needs the name
 *   of its own directory from that parent. NTFS journals all metadata of a volume in order, so the name becomes
 *   durable with the first sync inside the directory, before anything is acknowledged.
 * - The file system has no such operation, as with some network shares. Durability is then up to the server.
 */
export function isUnflushableDirectory(error: unknown): boolean {
  return UNFLUSHABLE.has(codeOf(error));
}

const nodeSystem: WindowsSystem = {
  kindOf: (path) =>
    lstat(path).then(
      (stats) => (stats.isDirectory() ? 'directory' : 'file'),
      // A file whose deletion is pending gives EPERM.
      (error) => (codeOf(error) === 'ENOENT' ? null : 'file'),
    ),
  sleep,
};

/**
 * A readers-writer lock for each path. Open files share it, and replacing or removing the file needs it alone.
 * A waiting writer does not delay readers, so opening a file twice cannot deadlock.
 */
class NameLocks {
  readonly #held = new Map<string, { readers: number; readonly waiting: (() => void)[] }>();

  /** @returns the function that releases the lock. */
  share(path: string): Promise<() => void> {
    return this.#acquire(path, 1);
  }

  async exclusively(path: string, body: () => Promise<void>): Promise<void> {
    const release = await this.#acquire(path, 0);
    await body().finally(release);
  }

  /** A lock that is held with no readers is held exclusively. */
  async #acquire(path: string, readers: 0 | 1): Promise<() => void> {
    const key = resolve(path).toLowerCase();
    for (;;) {
      const held = this.#held.get(key);
      if (held !== undefined && (readers === 0 || held.readers === 0)) {
        await new Promise<void>((wake) => held.waiting.push(wake));
        continue;
      }
      const lock = held ?? { readers: 0, waiting: [] };
      lock.readers += readers;
      this.#held.set(key, lock);
      return () => {
        lock.readers -= readers;
        if (lock.readers > 0) return;
        this.#held.delete(key);
        for (const wake of lock.waiting) wake();
      };
    }
  }
}

function releasingOnClose(file: DiskFile, release: () => void): DiskFile {
  let closing: Promise<void> | null = null;
  return {
    size: () => file.size(),
    read: (offset, length) => file.read(offset, length),
    append: (data) => file.append(data),
    write: (offset, data) => file.write(offset, data),
    truncate: (length) => file.truncate(length),
    sync: () => file.sync(),
    close: () => {
      closing ??= file.close().finally(release);
      return closing;
    },
  };
}
