import { constants } from 'node:os';
import type { DiskSpace } from '../disk.ts';
import { codeOf } from '../thrown-value.ts';

/** The file system statistics that Node's `statfs` returns. */
export interface FileSystemCounts {
  /** The size in bytes of the blocks that `blocks` and `bavail` count. On FUSE, it can be far below `bsize`. */
  readonly frsize: number;
  readonly blocks: number;
  /**
   * The free blocks available to unprivileged users. Unlike `bfree`, it excludes the blocks reserved for
   * root.
   */
  readonly bavail: number;
}

export function spaceOf({ frsize, blocks, bavail }: FileSystemCounts): DiskSpace {
  // The file system reports no block counts, so treat it as unlimited. Its backing store may still have a
  // limit.
  if (blocks === 0) return { freeBytes: Number.POSITIVE_INFINITY, totalBytes: Number.POSITIVE_INFINITY };
  return { freeBytes: bavail * frsize, totalBytes: blocks * frsize };
}

/** Returns whether the error means that the disk is full or a quota is exceeded. */
export function isOutOfSpaceError(error: unknown): boolean {
  return codeOf(error) === 'ENOSPC' || isQuotaError(error);
}

/** Node has no name for this error, and reports it as an unknown one with the system's number. */
function isQuotaError(error: unknown): boolean {
  return codeOf(error) === 'EDQUOT' || Object(error).errno === -Number(constants.errno.EDQUOT);
}
