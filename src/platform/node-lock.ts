import * as fs from 'node:fs';
import { stat } from 'node:fs/promises';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { Level } from 'level';
import { isDamagedDatabase } from './database.ts';
import { type DirectoryLock, nullWhenMissing } from './disk.ts';
import { asError } from './thrown-value.ts';

/** The real paths of the directories that this thread has locked. */
const lockedHere = new Set<string>();

/**
 * Locks a directory. Node has no file locks, so this opens an empty LevelDB database inside the directory.
 * LevelDB takes a kernel lock on its `LOCK` file, which is released however the process exits. Every version
 * of Kontiki takes this lock.
 *
 * A POSIX lock belongs to the process, and is lost when the process closes any descriptor of the file. That
 * happens if the holder copies the directory, or if LevelDB refuses the lock to another thread. So an
 * abstract socket named after the file is acquired first, as a second lock (docs/decisions/0003).
 */
export async function lock(
  directory: string,
  { unchanged = false }: { unchanged?: boolean } = {},
): Promise<DirectoryLock> {
  const path = await fs.promises.realpath(directory).catch(() => resolve(directory));
  if (lockedHere.has(path)) throw locked(directory);
  lockedHere.add(path);
  try {
    const acquired = unchanged ? await lockUnchanged(directory) : await lockByDatabase(directory);
    let released: Promise<void> | null = null;
    const release = (): Promise<void> => acquired.release().finally(() => lockedHere.delete(path));
    return {
      release: () => {
        released ??= release();
        return released;
      },
    };
  } catch (error) {
    lockedHere.delete(path);
    throw error;
  }
}

/**
 * Locks the directory by opening an empty LevelDB database in its `lock` subdirectory. Only that database's
 * `LOCK` file matters, so if its other files are damaged they are recreated, which does not affect a process
 * that holds the lock.
 */
async function lockByDatabase(directory: string): Promise<DirectoryLock> {
  const folder = join(directory, 'lock');
  await makeLockFile(folder);
  return withSocketLock(directory, async () => {
    const database = new Level(folder);
    try {
      await database.open();
    } catch (first) {
      if (!isDamagedDatabase(first)) throw first;
      for (const name of await fs.promises.readdir(folder)) {
        if (name !== 'LOCK') await fs.promises.unlink(join(folder, name));
      }
      await database.open();
    }
    return { release: () => database.close() };
  });
}

/**
 * Takes the lock without modifying the directory. It opens a temporary database whose `LOCK` file is a
 * symlink to the real one, and the kernel locks the link's target.
 */
async function lockUnchanged(directory: string): Promise<DirectoryLock> {
  const file = lockFileOf(directory);
  if (!(await exists(file))) {
    return {
      async release() {
        if (await exists(file)) throw locked(directory);
      },
    };
  }
  return withSocketLock(directory, async () => {
    const tempDirectory = await fs.promises.mkdtemp(join(tmpdir(), 'kontiki-lock-'));
    const removeTempDirectory = (): Promise<void> =>
      fs.promises.rm(tempDirectory, { recursive: true, force: true });
    try {
      await fs.promises.symlink(file, join(tempDirectory, 'LOCK'));
      // A Level database starts opening as soon as it is constructed, so the symlink from its `LOCK` file to
      // the real lock file must already exist.
      const database = new Level(tempDirectory);
      await database.open();
      return { release: () => database.close().finally(removeTempDirectory) };
    } catch (error) {
      await removeTempDirectory();
      throw error;
    }
  });
}

/**
 * Acquires both locks on a directory: first the abstract Unix socket that is named after its `LOCK` file, and
 * then LevelDB's file lock, by calling `acquire`. They are released in reverse order.
 */
async function withSocketLock(
  directory: string,
  acquire: () => Promise<DirectoryLock>,
): Promise<DirectoryLock> {
  const name = await acquireSocketLock(lockFileOf(directory));
  if (name === 'held') throw locked(directory);
  try {
    const acquired = await acquire();
    return { release: () => acquired.release().finally(() => name?.release()) };
  } catch (error) {
    await name?.release();
    throw lockError(directory, error);
  }
}

function lockFileOf(directory: string): string {
  return resolve(directory, 'lock', 'LOCK');
}

/**
 * Creates the `LOCK` file before LevelDB would, because the abstract Unix socket that serves as a second lock
 * is named after this file and is acquired first. An existing file is not opened, since closing it could
 * release this process's POSIX lock on it. Errors are ignored because LevelDB will report the same problem.
 */
async function makeLockFile(folder: string): Promise<void> {
  try {
    await fs.promises.mkdir(folder, { recursive: true });
    await (await fs.promises.open(join(folder, 'LOCK'), 'wx', 0o644)).close();
  } catch {}
}

async function exists(path: string): Promise<boolean> {
  return (await fs.promises.stat(path).catch(nullWhenMissing)) !== null;
}

function locked(directory: string, cause?: unknown): Error {
  const message = `${directory} is locked by another process, or by this one`;
  return Object.assign(new Error(message, { cause }), { code: 'ELOCKED' });
}

/**
 * Converts a failure to lock into an error with the system's error code, which is inferred from LevelDB's
 * message.
 */
export function lockError(directory: string, error: unknown): Error {
  const cause = causeOf(error);
  // LevelDB reports LEVEL_LOCKED whenever it fails to get a lock, whatever the cause.
  const isRefused = cause.code === 'LEVEL_LOCKED';
  const [, code] =
    (isRefused ? lockingUnsupportedErrors : systemErrors).find(([pattern]) => pattern.test(cause.message)) ??
    [];
  if (isRefused && code === undefined) return locked(directory, cause);
  const advice = isRefused
    ? '. The file system does not support locks; on NFS, make sure that the lock service is running'
    : '';
  const message = `cannot lock ${directory}: ${cause.message}${advice}`;
  return Object.assign(new Error(message, { cause }), { code: code ?? cause.code ?? 'EIO' });
}

/**
 * The error messages which mean that the file system could not take a lock at all, and not that another
 * process holds the lock.
 */
const lockingUnsupportedErrors = [
  [/no locks available/i, 'ENOLCK'],
  [/not supported/i, 'ENOTSUP'],
  [/not implemented/i, 'ENOSYS'],
  [/input\/output error/i, 'EIO'],
] as const;

const systemErrors = [
  [/permission denied/i, 'EACCES'],
  [/read-only file system/i, 'EROFS'],
  [/no space left/i, 'ENOSPC'],
  [/not a directory/i, 'ENOTDIR'],
  [/too many open files/i, 'EMFILE'],
  [/io error/i, 'EIO'],
] as const;

/** Unwraps the underlying error, because abstract-level wraps errors from `open`. */
function causeOf(error: unknown): Error & { readonly code?: string } {
  const { cause } = error as { cause?: unknown };
  if (cause instanceof Error) return cause;
  return asError(error);
}

export interface SocketLock {
  release(): Promise<void>;
}

/** The length of a Unix socket address, including the leading zero byte of an abstract name. */
const ADDRESS_BYTES = 108;

/**
 * Locks a file by listening on a Linux abstract Unix socket whose name is derived from the file's identity.
 * Only one process or thread in a network namespace can listen on a name. It keeps the name regardless of
 * what happens to the file's descriptors, and loses it when it exits for any reason.
 *
 * @returns The lock; `held` if another process or thread has it; or null if abstract sockets are unavailable
 *   or the file does not exist.
 */
async function acquireSocketLock(file: string): Promise<SocketLock | 'held' | null> {
  if (process.platform !== 'linux') return null;
  const name = await socketNameOf(file);
  if (name === null) return null;
  // The socket exists only to reserve its name, so close any connection immediately.
  const server = createServer((socket) => socket.destroy());
  server.unref();
  const listening = new Promise<SocketLock | 'held' | null>((resolve) => {
    // Keep this error listener attached after the server has started listening. Later errors come from failed
    // incoming connections, and do not affect the socket's name, which serves as the lock.
    server.on('error', ({ code }: NodeJS.ErrnoException) => resolve(code === 'EADDRINUSE' ? 'held' : null));
    // Without `exclusive`, a worker of Node's cluster module would have the primary process listen on its
    // behalf.
    server.listen({ path: name, exclusive: true }, () => {
      resolve({ release: () => new Promise((done) => server.close(() => done())) });
    });
  });
  // Node's permission model may forbid listening. Treat that as abstract sockets being unavailable.
  return listening.catch(() => null);
}

/**
 * Returns the name of the abstract Unix socket that serves as the lock for a lock file. The name is the same
 * for every path that leads to the file. It includes the modification time, which is constant because the
 * file is never written. That distinguishes files with equal device and inode numbers, which can occur in the
 * shared folders of virtual machines.
 */
async function socketNameOf(file: string): Promise<string | null> {
  try {
    const { dev, ino, mtimeNs } = await stat(file, { bigint: true });
    // Pad the abstract socket name to the full address length. Node 20 pads a shorter name with zeros, so it
    // would not listen on the same name as other Node versions.
    return `\0kontiki-lock-${dev}-${ino}-${mtimeNs}`.padEnd(ADDRESS_BYTES, '.');
  } catch {
    return null;
  }
}
