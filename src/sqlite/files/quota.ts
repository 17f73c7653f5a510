import { join } from 'node:path';
import { incompressible } from '../../platform/bytes/incompressible.ts';
import type { Disk } from '../../platform/disk.ts';
import { isOutOfSpaceError } from '../../platform/files/free-space.ts';

/** The file that `probeQuota` writes. One that a crash has left is deleted at the next opening. */
export const QUOTA_PROBE = 'quota-probe';
const CHUNK_BYTES = 256 * 1024;

/**
 * Finds out whether a quota explains a failed write. SQLite reports a quota as it does a broken disk, and the
 * free space need not show it, so this writes a file of its own and looks at the system's error.
 *
 * @param releasedBytes - The most space that the failed work has released since, for example that of its
 *   temporary files.
 * @returns How many bytes the quota still allows, or null if no write was refused for lack of space. A disk
 *   that is full as well hides its quota.
 */
export async function probeQuota(
  disk: Disk,
  directory: string,
  releasedBytes: number,
): Promise<number | null> {
  const [path, chunk] = [join(directory, QUOTA_PROBE), incompressible(CHUNK_BYTES)];
  let writtenBytes = 0;
  try {
    // The probe must not fill a disk that has no quota.
    const bytesMax = Math.min(releasedBytes, (await disk.space(directory)).freeBytes / 2);
    const file = await disk.open(path, { create: true });
    try {
      for (; writtenBytes <= bytesMax; writtenBytes += chunk.length) await file.write(writtenBytes, chunk);
      // A network file system may report its quota only now.
      await file.sync();
    } finally {
      await file.close();
    }
    return null;
  } catch (error) {
    return isOutOfSpaceError(error) ? writtenBytes : null;
  } finally {
    await disk.remove(path).catch(() => {});
  }
}
