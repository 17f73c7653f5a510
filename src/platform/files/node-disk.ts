import * as fs from 'node:fs';
// `next build --webpack` crashes on `fs.constants` if the same file of the bundle imports the `constants` of another module.
import { constants } from 'node:fs';
import { dirname, resolve, toNamespacedPath } from 'node:path';
import { promisify } from 'node:util';
import type { Disk, DiskFile } from '../disk.ts';
import { nodeRandom } from '../system/node-random.ts';
import { codeOf, messageOf } from '../thrown-value.ts';
import { spaceOf } from './free-space.ts';
import { lock } from './node-lock.ts';
import { closeToOthers, writeIgnoreFile } from './own-folder.ts';
import { pinnedPath } from './pinned-directories.ts';
import { isUnflushableDirectory, windowsDisk } from './windows-disk.ts';

const open = promisify(fs.open);
const close = promisify(fs.close);
const read = promisify(fs.read);
const fstat = promisify(fs.fstat);
const ftruncate = promisify(fs.ftruncate);
const fsync = promisify(fs.fsync);

const { O_CREAT, O_EXCL, O_RDONLY, O_RDWR } = constants;

const isWindows = process.platform === 'win32';

/** The maximum size of one read call. Node refuses calls of 2 GiB or more. */
const READ_BYTES_MAX = 1024 * 1024 * 1024;

/**
 * The maximum size of one write call. Linux sizes the units of its page cache (folios) by the write that creates
 * them, and every later write and sync visits all blocks of a unit. Preallocating a megabyte of zeros with one
 * call would therefore make each small commit into them more expensive.
 */
const WRITE_BYTES_MAX = 64 * 1024;
const SECTOR_BYTES = 512;

/**
 * Chooses at random how many zero bytes to preallocate at the end of a growing file. A write that
 * preallocates zeros takes several times longer than others. All replicas write the same bytes, so with a
 * fixed size they would all be slow on the same write, and no quorum could avoid the delay. Sizes above 1 MiB
 * gave no further benefit.
 */
const randomZerosAheadBytes = (): number => nodeRandom().integer(640, 1025) * 1024;

/** Returns a `Disk` that uses the local file system. */
export function nodeDisk(): Disk {
  return throughPins(isWindows ? windowsDisk(systemDisk()) : systemDisk());
}

/** Sends every call for a pinned directory to the target of its link. */
function throughPins(disk: Disk): Disk {
  const { nameFolding, fileId } = disk;
  return {
    ...disk,
    open: (path, options) => disk.open(pinnedPath(path), options),
    list: (directory) => disk.list(pinnedPath(directory)),
    makeDirectory: (directory) => disk.makeDirectory(pinnedPath(directory)),
    rename: (from, to) => disk.rename(pinnedPath(from), pinnedPath(to)),
    remove: (path) => disk.remove(pinnedPath(path)),
    removeDirectory: (directory) => disk.removeDirectory(pinnedPath(directory)),
    syncDirectory: (directory) => disk.syncDirectory(pinnedPath(directory)),
    space: (directory) => disk.space(pinnedPath(directory)),
    ...(nameFolding && { nameFolding: (directory, name) => nameFolding(pinnedPath(directory), name) }),
    ...(fileId && { fileId: (path) => fileId(pinnedPath(path)) }),
    lock: (directory, options) => disk.lock(pinnedPath(directory), options),
  };
}

function systemDisk(): Disk {
  return {
    zerosAheadBytes: randomZerosAheadBytes(),
    // Windows keeps open files from being lost, and a check would delay the replacement of the file that it reads.
    checkIntervalMs: isWindows ? undefined : 1000,
    async open(path, { create = false, exclusive = false, readOnly = false, isPrivate = false } = {}) {
      const flags = (readOnly ? O_RDONLY : O_RDWR) | (create ? O_CREAT : 0) | (exclusive ? O_EXCL : 0);
      const fd = await open(path, flags, isPrivate ? 0o600 : 0o640);
      try {
        return new NodeFile(fd, (await fstat(fd)).size);
      } catch (error) {
        await close(fd);
        throw error;
      }
    },
    fileId: async (path) => (await fs.promises.stat(path, { bigint: true })).ino,
    async list(directory) {
      const names = await fs.promises.readdir(directory);
      return names.sort();
    },
    async makeDirectory(directory) {
      const first = await fs.promises.mkdir(directory, { recursive: true });
      if (first === undefined) return;
      closeToOthers(directory);
      // Each new directory is an entry in its parent, and is durable only after that parent is synced.
      // On Windows, Node.js can return the path with the prefix `\\?\`.
      const lengthOf = (path: string): number => toNamespacedPath(resolve(path)).length;
      for (let made = resolve(directory); lengthOf(made) >= lengthOf(first); made = dirname(made)) {
        await syncDirectory(dirname(made), directory);
      }
    },
    rename: (from, to) => fs.promises.rename(from, to),
    remove: (path) => fs.promises.unlink(path),
    removeDirectory: (directory) => fs.promises.rmdir(directory),
    syncDirectory,
    space: async (directory) => spaceOf(await fs.promises.statfs(directory)),
    async nameFolding(directory, name) {
      const reaches = (spelling: string): Promise<boolean> =>
        fs.promises.stat(`${directory}/${spelling}`).then(Boolean, () => false);
      return {
        ignoresCase: await reaches(name.toUpperCase()),
        ignoresTrailingDots: await reaches(`${name}.`),
      };
    },
    async lock(directory, options) {
      // A directory with other files may be the user's project, which git must not ignore.
      const isNew =
        !options?.unchanged && (await fs.promises.readdir(directory).catch(() => null))?.length === 0;
      if (isNew) writeIgnoreFile(directory);
      return lock(directory, options);
    },
  };
}

/** @param subject - The directory that an error names, which must be on the same file system. */
async function syncDirectory(directory: string, subject = directory): Promise<void> {
  try {
    // Windows flushes only a handle with write access, which POSIX does not allow for a directory.
    const fd = await open(directory, isWindows ? O_RDWR : O_RDONLY);
    await fsync(fd).finally(() => close(fd));
  } catch (error) {
    if (isWindows && isUnflushableDirectory(error)) return;
    throw UNSUPPORTED.has(codeOf(error)) ? unsupportedSync(subject, error) : error;
  }
}

/** The codes with which a file system reports that it lacks an operation. */
const UNSUPPORTED: ReadonlySet<unknown> = new Set(['EINVAL', 'ENOTSUP', 'ENOSYS']);

/** Adds the directory and the cause, which Node's error lacks. It keeps the fields that callers test, such as `code`. */
function unsupportedSync(directory: string, cause: unknown): Error {
  const message =
    `the file system of ${directory} cannot sync a directory (${messageOf(cause)}), so a power cut could lose new files. ` +
    'Some network shares have this limit. Use a local disk or a block volume';
  return Object.assign(new Error(message, { cause }), cause);
}

class NodeFile implements DiskFile {
  readonly #fd: number;
  #size: number;

  constructor(fd: number, size: number) {
    this.#fd = fd;
    this.#size = size;
  }

  async size(): Promise<number> {
    return (await fstat(this.#fd)).size;
  }

  async read(offset: number, length: number): Promise<Uint8Array> {
    const bytes = Buffer.allocUnsafeSlow(length);
    let filled = 0;
    while (filled < length) {
      const wanted = Math.min(length - filled, READ_BYTES_MAX);
      const { bytesRead } = await read(this.#fd, bytes, filled, wanted, offset + filled);
      if (bytesRead === 0) break;
      filled += bytesRead;
    }
    return bytes.subarray(0, filled);
  }

  append(data: Uint8Array): Promise<void> {
    return this.write(this.#size, data);
  }

  /**
   * Writes synchronously. The data only goes to the page cache, so using the thread pool would cost more than
   * the copy.
   */
  async write(offset: number, data: Uint8Array): Promise<void> {
    let written = 0;
    while (written < data.length) {
      // The process can be killed between two calls. Recovery takes that for a torn write only at a sector boundary.
      const wanted = Math.min(data.length - written, WRITE_BYTES_MAX - ((offset + written) % SECTOR_BYTES));
      written += fs.writeSync(this.#fd, data, written, wanted, offset + written);
    }
    this.#size = Math.max(this.#size, offset + data.length);
  }

  async truncate(length: number): Promise<void> {
    await ftruncate(this.#fd, length);
    this.#size = length;
  }

  sync(): Promise<void> {
    return new Promise((done, failed) =>
      fs.fdatasync(this.#fd, (error) => (error === null ? done() : failed(error))),
    );
  }

  close(): Promise<void> {
    return close(this.#fd);
  }
}
