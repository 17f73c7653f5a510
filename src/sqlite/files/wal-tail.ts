import { bufferOf } from '../../platform/bytes/buffer-of.ts';
import type { DiskFile } from '../../platform/disk.ts';

export const WAL_HEADER_BYTES = 32;
export const FRAME_HEADER_BYTES = 24;
const FRAMES_PER_READ = 64;

/**
 * Removes the frames that follow the last commit of a WAL, which a large transaction leaves if it fails or
 * its process dies. No reader uses them. Unlike SQLite's own way to find the last commit, this runs no
 * checkpoint, and so works on a full disk. The caller must be the only writer, and have no transaction open.
 */
export async function cutWalTail(wal: DiskFile): Promise<void> {
  const [header, size] = [bufferOf(await wal.read(0, WAL_HEADER_BYTES)), await wal.size()];
  if (header.length < WAL_HEADER_BYTES) return;
  const frameBytes = FRAME_HEADER_BYTES + header.readUInt32BE(8);
  // A frame that ends a transaction has the size of the database at offset 4. One from before the WAL's
  // restart has other salts.
  const isCommit = (frame: Buffer): boolean =>
    frame.readUInt32BE(4) !== 0 && frame.subarray(8, 16).equals(header.subarray(16, 24));
  let end = size - ((size - WAL_HEADER_BYTES) % frameBytes);
  for (let isFound = false; !isFound && end > WAL_HEADER_BYTES;) {
    const start = Math.max(WAL_HEADER_BYTES, end - FRAMES_PER_READ * frameBytes);
    const frames = bufferOf(await wal.read(start, end - start));
    while (end > start && !isCommit(frames.subarray(end - frameBytes - start))) end -= frameBytes;
    isFound = end > start;
  }
  if (end < size) await wal.truncate(end);
}
