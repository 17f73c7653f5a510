import type { AbstractLevel } from 'abstract-level';

/** A key-value store with binary keys and values, as used by the LevelDB (`level`) storage backend. */
export type Database = AbstractLevel<string | Buffer | Uint8Array, Uint8Array, Uint8Array> & {
  /**
   * Reclaims the space of deleted keys in this range. If the method is absent, the database reclaims the
   * space on its own schedule.
   */
  compactRange?(start: Uint8Array, end: Uint8Array): Promise<void>;
};

/**
 * LevelDB's I/O errors have only the system's message. On Windows that is in the user's language, and a failed
 * read of a table has none.
 */
const DAMAGE_MESSAGE =
  /no such file|\.(ldb|sst): invalid argument|cannot find the file|file not found|\.ldb$/i;

/**
 * Returns whether the error means that the database is damaged: LevelDB reports corruption, a file that it
 * references is missing, or a table is too short to be memory-mapped (reported as "invalid argument"). Other
 * I/O errors do not count as damage. The error's `cause` is checked too, because abstract-level wraps errors
 * from `open`.
 */
export function isDamagedDatabase(error: unknown): boolean {
  const errors = [error, (error as { readonly cause?: unknown } | null | undefined)?.cause];
  return errors.some((one) => {
    const { code, message = '' } = (one ?? {}) as { readonly code?: unknown; readonly message?: string };
    return code === 'LEVEL_CORRUPTION' || (code === 'LEVEL_IO_ERROR' && DAMAGE_MESSAGE.test(message));
  });
}

/** LevelDB reports EINVAL from the sync of a table in the same words as a table that is too short. */
export function mayBeFailedSync(error: unknown): boolean {
  return [error, Object(error).cause].some((one) => /invalid argument$/i.test(Object(one).message));
}

/**
 * The platform interface for LevelDB. It creates the database object for a directory, without waiting for it
 * to open.
 */
export type OpenDatabase = ((directory: string) => Database) & {
  /** Loads the implementation. If this method exists, it must have resolved before a database is created. */
  readonly load?: () => Promise<void>;
};
