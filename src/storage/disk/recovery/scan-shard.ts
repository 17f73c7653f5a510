import { isDamagedDatabase } from '../../../platform/database.ts';
import { isError } from '../../../platform/thrown-value.ts';
import { StorageRefused } from '../../errors.ts';
import type { Backend, Scan, ScanOptions } from '../backends/backend.ts';
import { unreadableShard } from '../backends/unreadable.ts';

/**
 * Lists the blocks of a storage shard. If its LevelDB database is corrupt, the result reports all blocks as
 * missing. Other errors are rethrown unchanged.
 */
export async function scanShard(backend: Backend, name: string, options: ScanOptions): Promise<Scan> {
  try {
    return await closingOnFailure(backend, () => backend.scan(options));
  } catch (error) {
    if (!isDamagedDatabase(error)) throw error;
    return unreadableShard(describeUnreadableDatabase(name, rootCause(error).message));
  }
}

/** Describes a missing shard folder, for an operator. */
export function describeMissingFolder(name: string): string {
  return `${name} is missing, along with all of its blocks`;
}

/** Describes a shard database that cannot be read, for an operator. */
export function describeUnreadableDatabase(name: string, why: string): string {
  return `the database in ${name} cannot be read, so all of its blocks are missing: ${why}`;
}

/**
 * Deletes all blocks of a shard.
 *
 * @throws StorageRefused (`damaged`) if its database is too corrupt to open.
 */
export async function eraseShard(backend: Backend, folder: string): Promise<void> {
  try {
    await closingOnFailure(backend, () => backend.erase());
  } catch (error) {
    if (!isDamagedDatabase(error)) throw error;
    throw new StorageRefused(
      'damaged',
      `${folder}: the database cannot be opened, so it cannot be wiped. Move the directory aside.`,
      { cause: error },
    );
  }
}

/**
 * Closes the backend if `body` throws. An open handle, even to a corrupt database, would lock out the next
 * open.
 */
async function closingOnFailure<T>(backend: Backend, body: () => Promise<T>): Promise<T> {
  try {
    return await body();
  } catch (error) {
    await backend.close().catch(() => {});
    throw error;
  }
}

/** Returns the innermost cause of an error, because abstract-level wraps the errors of LevelDB. */
export function rootCause(error: unknown): Error & { readonly code?: string } {
  let root = error as Error;
  while (isError(root.cause)) root = root.cause;
  return root;
}
