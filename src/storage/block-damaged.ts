import { isDamagedDatabase } from '../platform/database.ts';
import { StorageFailed } from './errors.ts';

/** A read has succeeded, but has not returned the block that was written. This error is only ever the cause of another. */
export class BlockDamaged extends Error {}

/** Returns whether a storage has failed on bad data, as opposed to a full disk, an I/O error or an unknown cause. */
export function isDamage(failure: unknown): boolean {
  if (!(failure instanceof StorageFailed)) return false;
  return failure.cause instanceof BlockDamaged || isDamagedDatabase(failure.cause);
}
