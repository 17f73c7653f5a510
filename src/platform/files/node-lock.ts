import * as fs from 'node:fs';
// `next build --webpack` crashes on `fs.constants` if the same file of the bundle imports the `constants` of another module.
import { constants } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join, resolve } from 'node:path';
import { promisify } from 'node:util';
import type { Level } from 'level';
import { isDamagedDatabase } from '../database.ts';
import { type DirectoryLock, nullWhenMissing } from '../disk.ts';
import { codeOf } from '../thrown-value.ts';
import { loadLevel } from './level-module.ts';
import { lockError, locked } from './lock-errors.ts';
import { lockByMarker, refuseHolders, refuseMarkers, removeStaleMarkers } from './marker-lock.ts';
import { acquireSocketLock } from './socket-lock.ts';

/** Matches the files of a LevelDB database, except `LOCK`. */
const DATABASE_FILE = /^(CURRENT|LOG(\.old)?|MANIFEST-\d+|\d+\.(log|ldb|sst|dbtmp))$/;

/** The real paths of the directories that this thread has locked. */
const lockedHere = new Set<string>();

/**
 * The flags with which `open` itself takes LevelDB's lock on a file, on the systems that have such flags. Node
 * passes them on, but has no constants for them. On Windows, `UV_FS_O_EXLOCK` selects the share mode 0 that
 * LevelDB uses. On macOS and the BSDs, `O_EXLOCK | O_NONBLOCK` takes a `flock` lock, which conflicts there with
 * LevelDB's `fcntl` lock.
 */
const LOCKING_FLAGS: Partial<Record<NodeJS.Platform, number>> = {
  win32: 0x1000_0000,
  darwin: 0x24,
  freebsd: 0x24,
  netbsd: 0x24,
  openbsd: 0x24,
};

/**
 * Locks a directory. The lock is the one that LevelDB takes on the file `lock/LOCK`, which the kernel releases
 * however the process exits. Every version of Kontiki respects it. Node has no call for file locks, so how it
 * is taken depends on the system and on whether LevelDB can be loaded (docs/internals/decisions/0003).
 *
 * A POSIX lock belongs to the process, and is lost when the process closes any descriptor of the file. That
 * happens if the holder copies the directory, or if LevelDB refuses the lock to another thread. So on Linux an
 * abstract socket named after the file is acquired first, as a second lock.
 */
export async function lock(
  directory: string,
  { unchanged = false }: { unchanged?: boolean } = {},
): Promise<DirectoryLock> {
  const path = await fs.promises.realpath(directory).catch(() => resolve(directory));
  if (lockedHere.has(path)) throw locked(directory);
  lockedHere.add(path);
  try {
    const acquired = await acquire(directory, unchanged).catch((error: unknown) => {
      throw lockError(directory, error);
    });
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

async function acquire(directory: string, unchanged: boolean): Promise<DirectoryLock> {
  const file = resolve(directory, 'lock', 'LOCK');
  if (!unchanged) await makeLockFile(file);
  else if (!(await exists(file))) {
    return {
      async release() {
        if (await exists(file)) throw locked(directory);
      },
    };
  }
  const socket = await acquireSocketLock(file);
  if (socket === 'held') throw locked(directory);
  try {
    const acquired = await lockFile({ directory, file, unchanged, hasSocketLock: socket !== null });
    return { release: () => acquired.release().finally(() => socket?.release()) };
  } catch (error) {
    await socket?.release();
    throw error;
  }
}

interface LockRequest {
  readonly directory: string;
  readonly file: string;
  readonly unchanged: boolean;
  readonly hasSocketLock: boolean;
}

async function lockFile(request: LockRequest): Promise<DirectoryLock> {
  const { directory, file, unchanged, hasSocketLock } = request;
  const level = process.platform === 'win32' ? null : await loadLevel().catch(() => null);
  if (level !== null) {
    const acquired = await (unchanged ? lockThroughLink(level, file) : lockByDatabase(level, request));
    try {
      // A process without LevelDB holds no lock on the file.
      await refuseMarkers(directory);
      return acquired;
    } catch (error) {
      await acquired.release();
      throw error;
    }
  }
  const flags = LOCKING_FLAGS[process.platform];
  if (flags !== undefined) return lockByOpening(request, flags);
  if (!unchanged) return lockByMarker(directory, { hasSocketLock });
  // A marker would modify the directory, so check for a holder before and after the directory is read.
  await refuseHolders(directory);
  return { release: () => refuseHolders(directory) };
}

async function lockByOpening({ directory, file }: LockRequest, flags: number): Promise<DirectoryLock> {
  try {
    const fd = await promisify(fs.open)(file, constants.O_RDWR | flags);
    return { release: () => promisify(fs.close)(fd) };
  } catch (error) {
    throw codeOf(error) === 'EBUSY' || codeOf(error) === 'EAGAIN' ? locked(directory, error) : error;
  }
}

/**
 * Locks the directory by opening an empty LevelDB database in its `lock` subdirectory. Only that database's
 * `LOCK` file matters, so if its other files are damaged they are recreated, which does not affect a process
 * that holds the lock.
 */
async function lockByDatabase(level: typeof Level, { directory, file }: LockRequest): Promise<DirectoryLock> {
  const folder = dirname(file);
  await removeStaleMarkers(directory);
  const database = new level(folder);
  try {
    await database.open();
  } catch (first) {
    if (!isDamagedDatabase(first)) throw first;
    await refuseMarkers(directory);
    for (const name of await fs.promises.readdir(folder)) {
      if (DATABASE_FILE.test(name)) await fs.promises.unlink(join(folder, name));
    }
    await database.open();
  }
  return { release: () => database.close() };
}

/**
 * Takes the lock without modifying the directory. It opens a temporary database whose `LOCK` file is a
 * symlink to the real one, and the kernel locks the link's target.
 */
async function lockThroughLink(level: typeof Level, file: string): Promise<DirectoryLock> {
  const tempDirectory = await fs.promises.mkdtemp(join(tmpdir(), 'kontiki-lock-'));
  const removeTempDirectory = (): Promise<void> =>
    fs.promises.rm(tempDirectory, { recursive: true, force: true });
  try {
    await fs.promises.symlink(file, join(tempDirectory, 'LOCK'));
    // A Level database starts opening as soon as it is constructed, so the symlink from its `LOCK` file to
    // the real lock file must already exist.
    const database = new level(tempDirectory);
    await database.open();
    return { release: () => database.close().finally(removeTempDirectory) };
  } catch (error) {
    await removeTempDirectory();
    throw error;
  }
}

/**
 * Creates the `LOCK` file if it is missing. An existing file is not opened, since closing it could release this
 * process's POSIX lock on it.
 */
async function makeLockFile(file: string): Promise<void> {
  if (await exists(file)) return;
  await fs.promises.mkdir(dirname(file), { recursive: true });
  try {
    await (await fs.promises.open(file, 'wx', 0o644)).close();
  } catch (error) {
    if (codeOf(error) !== 'EEXIST') throw error;
  }
}

async function exists(path: string): Promise<boolean> {
  return (await fs.promises.stat(path).catch(nullWhenMissing)) !== null;
}
