import { constants } from 'node:os';
import type { DiskSpace } from '../disk.ts';
import { codeOf } from '../thrown-value.ts';

/** The file system statistics that Node's `statfs` returns. */
export interface FileSystemCounts {
  /** The Linux magic number of the file system type. */
  readonly type: number;
  /** The preferred I/O size in bytes. */
  readonly bsize: number;
  /** The size in bytes of the blocks that `blocks` and `bavail` count. Node reports it from version 24. */
  readonly frsize?: number;
  readonly blocks: number;
  /**
   * The free blocks available to unprivileged users. Unlike `bfree`, it excludes the blocks reserved for
   * root.
   */
  readonly bavail: number;
}

/**
 * The number by which Linux's `statfs` identifies a FUSE file system. It reports the same number for
 * virtiofs.
 */
const FUSE = 0x65735546;
/** The block size of nearly every file system that is exposed through FUSE. */
const FUSE_BLOCK_BYTES = 4096;

export function spaceOf(counts: FileSystemCounts): DiskSpace {
  const { blocks, bavail } = counts;
  // The file system reports no block counts, so treat it as unlimited. Its backing store may still have a
  // limit.
  if (blocks === 0) return { freeBytes: Number.POSITIVE_INFINITY, totalBytes: Number.POSITIVE_INFINITY };
  const blockBytes = blockBytesOf(counts);
  return { freeBytes: bavail * blockBytes, totalBytes: blocks * blockBytes };
}

/** Returns the size of the blocks that a file system counts. */
export function blockBytesOf(counts: FileSystemCounts): number {
  return counts.frsize ?? likelyBlockBytes(counts);
}

/**
 * Guesses the block size when Node does not report `frsize`. For kernel file systems it equals the preferred
 * I/O size. A FUSE server may prefer 1 MiB but count in 4 KiB blocks, and using 1 MiB would let the disk fill
 * up without warning.
 *
 * If its blocks really are larger than 4 KiB, free and total space are underestimated by the same factor. The
 * replica then only stops accepting entries early, by default when a twentieth of the disk is free.
 */
function likelyBlockBytes({ type, bsize }: FileSystemCounts): number {
  return type === FUSE ? Math.min(bsize, FUSE_BLOCK_BYTES) : bsize;
}

/** Returns whether the error means that the disk is full or a quota is exceeded. */
export function isOutOfSpaceError(error: unknown): boolean {
  return codeOf(error) === 'ENOSPC' || isQuotaError(error);
}

/** Node has no name for this error, and reports it as an unknown one with the system's number. */
function isQuotaError(error: unknown): boolean {
  return codeOf(error) === 'EDQUOT' || Object(error).errno === -Number(constants.errno.EDQUOT);
}
