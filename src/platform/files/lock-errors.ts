import { asError, codeOf, isError } from '../thrown-value.ts';

export function locked(directory: string, cause?: unknown): Error {
  const message = `${directory} is locked by another process, or by this one`;
  return Object.assign(new Error(message, { cause }), { code: 'ELOCKED' });
}

/**
 * Converts a failure to lock into an error with the system's error code, which is inferred from LevelDB's
 * message.
 */
export function lockError(directory: string, error: unknown): Error {
  if (codeOf(error) === 'ELOCKED') return asError(error);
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
  if (isError(cause)) return cause;
  return asError(error);
}
