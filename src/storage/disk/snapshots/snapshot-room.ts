import type { StorageSpace } from '../../contract.ts';
import type { SpaceWatch } from '../space-watch.ts';

/** Snapshots write at most the reserve divided by this on the strength of one measurement, which may be out of date. */
const MEASUREMENTS_PER_RESERVE = 64;

/**
 * Stops a snapshot before it takes the space that the log needs. The replicas of a group take their snapshots at the same
 * entry, so a snapshot that filled their disks, even for a moment, would stop the writes of all of them.
 *
 * @param chunkBytes - The bytes by which the snapshot's file is about to grow. They are counted as used.
 * @param snapshot - The final size of the file as far as it is known, and its present size.
 * @throws Error with the code `ENOSPC` if the rest of the snapshot has no room.
 */
export async function claimRoom(
  watch: SpaceWatch,
  chunkBytes: number,
  snapshot: { readonly size: number; readonly writtenBytes: number },
): Promise<void> {
  const neededOn = (space: StorageSpace): number =>
    snapshot.size - snapshot.writtenBytes + bytesToLeave(space, snapshot.size);
  const { last } = watch;
  // A file system that reports no size has no reserve.
  if (last?.freeBytes === Number.POSITIVE_INFINITY) return;
  const isRecent =
    last !== null && watch.claimedBytes + chunkBytes <= last.reserveBytes / MEASUREMENTS_PER_RESERVE;
  // Only a new measurement can refuse a snapshot. If the disk reports none, the write itself finds out.
  const space =
    isRecent && neededOn(last) <= last.freeBytes - watch.claimedBytes ? last : await watch.measure();
  if (space !== null && neededOn(space) > space.freeBytes - watch.claimedBytes)
    throw noRoom(space, snapshot.size);
  watch.claim(chunkBytes);
}

/** Returns the free space that a snapshot of this size must leave. */
function bytesToLeave({ nearlyFull, reserveBytes }: StorageSpace, size: number): number {
  // A nearly full disk accepts no entries anyway, and only a snapshot can shorten its log. That may take half of what is free.
  if (nearlyFull) return size;
  // The margin is for the entries that arrive meanwhile. Without it, they would make the disk count as nearly full just before
  // the snapshot fails, and the replica would then wait for 1.5 reserves.
  return reserveBytes + Math.ceil(Math.min(size, reserveBytes) / 4);
}

function noRoom({ directory, nearlyFull, reserveBytes }: StorageSpace, size: number): Error {
  const limit = nearlyFull
    ? 'more than half of the free space of a nearly full disk'
    : `the ${reserveBytes} bytes that are kept in reserve for the log`;
  const message =
    `there is not enough space in ${directory} for a snapshot of at least ${size} bytes, which must not take ${limit}. ` +
    'No data is lost, and the snapshot is tried again later. Delete unneeded files there, or enlarge the disk';
  return Object.assign(new Error(message), { code: 'ENOSPC' });
}
