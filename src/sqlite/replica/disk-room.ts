import { bufferOf } from '../../platform/bytes/buffer-of.ts';
import type { DiskRoom, DiskUsage } from './disk-usage.ts';

/** The space that the log's storage needs on the same disk. */
export interface StorageUsage {
  /** The free space below which the replica may stop accepting entries. */
  readonly reserveBytes: number;
  /** The size of all the group's snapshots, including older and unfinished ones. */
  readonly snapshotBytes: number;
  /** See `GroupSpace.neededSnapshotBytes`. */
  readonly neededSnapshotBytes: number;
  readonly latestSnapshotBytes: number;
}

/**
 * On a small disk, the WAL's headroom takes at most this share. A disk of four times the database then still
 * suffices.
 */
const HEADROOM_SHARE_MAX = 1 / 8;

/**
 * Works out how large a member's database may become. The disk must hold it three times: as the file, as the
 * latest snapshot, and as the next snapshot or a restored copy. All space that the member can free by itself
 * counts as free.
 *
 * **Why deletes still fit.** A write in progress is bounded only by `filesBytesMax`. It can therefore use the
 * headroom and the space of the next snapshot, which growth has left free.
 */
export function roomOf(usage: DiskUsage, storage: StorageUsage): DiskRoom {
  const { totalBytes, blockedWalBytes, databaseBytes } = usage;
  const [capacity, budget] = [capacityOf(usage, storage), budgetOf(usage, storage)];
  const filesBytesMax = Math.max(0, capacity - storage.neededSnapshotBytes - blockedWalBytes);
  const databaseBytesMax = Math.min(
    budget,
    // After a `VACUUM`, the latest snapshot takes more than its share until it is replaced.
    Math.max(0, 3 * budget - storage.latestSnapshotBytes) / 2,
    // A new page needs its space twice until the checkpoint.
    (filesBytesMax + databaseBytes) / 2,
  );
  return {
    databaseBytesMax: Math.floor(databaseBytesMax),
    filesBytesMax,
    unvacuumedBytesMax: filesBytesMax,
    diskBytes: totalBytes,
  };
}

/**
 * Returns the size of a database that fits three times, whatever its WAL and its snapshots take at the
 * moment.
 */
export function budgetOf(usage: DiskUsage, storage: StorageUsage): number {
  const capacity = capacityOf(usage, storage);
  return (capacity - Math.min(usage.headroomBytes, HEADROOM_SHARE_MAX * capacity)) / 3;
}

function capacityOf(
  { freeBytes, fileBytes, walBytes }: DiskUsage,
  { snapshotBytes, reserveBytes }: StorageUsage,
): number {
  return Math.max(0, freeBytes + fileBytes + walBytes + snapshotBytes - reserveBytes);
}

/**
 * Returns whether this member, as the leader, would soon refuse writes that another leader could accept. Both
 * conditions are needed: a disk that is merely smaller than the others is no reason to move leadership, and
 * nor is one that is as full as they are.
 *
 * @param quorumBytesMax - The size that the database may reach on a quorum.
 */
export function isCramped(usage: DiskUsage, own: DiskRoom, quorumBytesMax: number): boolean {
  const { databaseBytes } = usage;
  const growthBytes = Math.max(0, own.databaseBytesMax - databaseBytes);
  // Disks of one size differ a little, because their logs and snapshots do.
  return isLow(usage, own) && quorumBytesMax - databaseBytes > 2 * growthBytes + databaseBytes / 16;
}

/** Whether the database has little room to grow on this member. */
export function isLow({ databaseBytes, headroomBytes }: DiskUsage, own: DiskRoom): boolean {
  return own.databaseBytesMax - databaseBytes < Math.max(headroomBytes, databaseBytes / 4);
}

const FIELDS = ['databaseBytesMax', 'filesBytesMax', 'unvacuumedBytesMax', 'diskBytes'] as const;

/** A report is four big-endian doubles. A later release may append more. */
export function encodeRoom(room: DiskRoom): Uint8Array {
  const body = Buffer.alloc(8 * FIELDS.length);
  for (const [at, name] of FIELDS.entries()) body.writeDoubleBE(room[name], 8 * at);
  return body;
}

export function parseRoom(body: Uint8Array): DiskRoom | null {
  if (body.length < 8 * FIELDS.length) return null;
  const [databaseBytesMax = 0, filesBytesMax = 0, unvacuumedBytesMax = 0, diskBytes = 0] = FIELDS.map(
    (_, at) => bufferOf(body).readDoubleBE(8 * at),
  );
  const room = { databaseBytesMax, filesBytesMax, unvacuumedBytesMax, diskBytes };
  return FIELDS.every((name) => room[name] >= 0) ? room : null;
}
