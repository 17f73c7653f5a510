import { isOutOfSpaceError } from '../../platform/files/free-space.ts';
import { messageOf } from '../../platform/thrown-value.ts';
import { type LostPromises, QUARANTINES_ADVICE, StorageFailed, StorageRefused } from '../errors.ts';

const NOT_WRITABLE: ReadonlySet<string> = new Set([
  // LevelDB cannot be opened for a reason other than corruption: an I/O error, or a handle that is not closed
  // yet still holds its lock.
  'LEVEL_IO_ERROR',
  'LEVEL_LOCKED',
  // The file system does not support locks: the directory is not in use, but exclusive access cannot be
  // ensured.
  'ENOLCK',
  'ENOTSUP',
  'ENOSYS',

  'EACCES',
  'EPERM',
  'EBUSY',
  'EROFS',
  'ENOENT',
  'ENOTDIR',
  'ENOSPC',
  'EDQUOT',
  'EMFILE',
  'EIO',
]);

/**
 * Converts a disk or database error raised while opening a storage to `StorageRefused`. Returns other errors
 * unchanged.
 */
export function asRefusal(directory: string, error: unknown): unknown {
  if (error instanceof StorageRefused || error instanceof StorageFailed) return error;
  const code = systemCode(error);
  const why = messageOf(error);
  if (code === 'ELOCKED') {
    return new StorageRefused(
      'in-use',
      `${directory} is in use by another process, or by another node in this process. Stop that one first.`,
      { cause: error },
    );
  }
  if (code !== undefined && NOT_WRITABLE.has(code)) {
    const advice = isDiskFull(error) ? ` ${QUARANTINES_ADVICE}` : '';
    return new StorageRefused(
      'not-writable',
      `${directory} cannot be read and written (${why}). Check permissions, mount options, free space and the disk.${advice}`,
      { cause: error },
    );
  }
  return error;
}

/** Whether a lack of space has caused the error. LevelDB says so only in its message. */
export function isDiskFull(error: unknown): boolean {
  if (error === undefined) return false;
  const isNamed = /no space left|not enough space|quota exceeded/i.test(messageOf(error));
  return isNamed || isOutOfSpaceError(error) || isDiskFull(Object(error).cause);
}

/**
 * Returns the error's code, or the code of its cause if the LevelDB library (abstract-level) wrapped the
 * original error.
 */
function systemCode(error: unknown): string | undefined {
  const { code, cause } = error as { code?: unknown; cause?: { code?: unknown } };
  const inner = code === 'LEVEL_DATABASE_NOT_OPEN' ? cause?.code : code;
  return typeof inner === 'string' ? inner : undefined;
}

/**
 * Creates the error for a log that is too damaged to open.
 *
 * @param report - Names the shard, the group and the damage.
 */
export function damagedLogError(
  directory: string,
  report: string,
  lost?: Omit<LostPromises, 'what'>,
): StorageRefused {
  return new StorageRefused(
    'damaged',
    `${directory}: ${report}. A crash alone cannot cause this. Keep a copy, then restore the directory ` +
      'from an intact copy or replace this replica.',
    lost === undefined ? {} : { lostPromises: { what: report, ...lost } },
  );
}

/** Creates the error for a storage whose identity file is missing or damaged, as described by `what`. */
export function lostIdentityError(directory: string, what: string): StorageRefused {
  const advice = 'Keep a copy, then restore the directory from an intact copy or replace this replica.';
  const lostPromises = { what, configurations: [] };
  return new StorageRefused('damaged', `${directory}: ${what}. ${advice}`, { lostPromises });
}
