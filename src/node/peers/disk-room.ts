import { bufferOf } from '../../platform/bytes/buffer-of.ts';
import type { DiskRoom, DiskUsage } from '../base/disk-usage.ts';

/** The space that the log's storage needs on the same disk. */
export interface StorageUsage {
  /** The free space below which the replica may stop accepting entries. */
  readonly reserveBytes: number;
  readonly snapshotBytes: number;
}

/**
 * Works out how large a member's database may become. The disk must hold it three times: as the file, as the latest
 * snapshot, and as the next snapshot or a restored copy. New pages need a fourth place in the WAL, until the checkpoint.
 *
 * **Why deletes still fit.** The WAL of a delete is bounded only by `filesBytesMax`. It can therefore use the headroom
 * and the space of the next snapshot, which growth has left free.
 */
export function roomOf(usage: DiskUsage, { reserveBytes, snapshotBytes }: StorageUsage): DiskRoom {
  const { freeBytes, fileBytes, walBytes, headroomBytes } = usage;
  const filesBytesMax = Math.max(0, freeBytes + fileBytes + walBytes - reserveBytes);
  // After a `VACUUM`, the snapshot takes more than its share until it is replaced.
  const capacity = filesBytesMax + Math.min(snapshotBytes, fileBytes + walBytes);
  const usable = capacity - Math.min(headroomBytes, capacity / 4);
  // This solves 3 * size + (size - fileBytes) <= usable.
  return { filesBytesMax, databaseBytesMax: Math.floor((usable + fileBytes) / 4) };
}

/**
 * Returns whether this member, as the leader, would soon refuse writes that another leader could accept. Both conditions are
 * needed: a disk that is merely smaller than the others is no reason to move leadership, and nor is one that is as full as they are.
 *
 * @param quorumBytesMax - The size that the database may reach on a quorum.
 */
export function isCramped(
  { databaseBytes, headroomBytes }: DiskUsage,
  own: DiskRoom,
  quorumBytesMax: number,
): boolean {
  const growthBytes = Math.max(0, own.databaseBytesMax - databaseBytes);
  const isLow = growthBytes < Math.max(headroomBytes, databaseBytes / 4);
  // Disks of one size differ a little, because their logs and snapshots do.
  return isLow && quorumBytesMax - databaseBytes > 2 * growthBytes + databaseBytes / 16;
}

/** A report is two big-endian doubles. A later release may append more. */
export function encodeRoom({ databaseBytesMax, filesBytesMax }: DiskRoom): Uint8Array {
  const body = Buffer.alloc(16);
  body.writeDoubleBE(databaseBytesMax);
  body.writeDoubleBE(filesBytesMax, 8);
  return body;
}

export function parseRoom(body: Uint8Array): DiskRoom | null {
  if (body.length < 16) return null;
  const [databaseBytesMax, filesBytesMax] = [bufferOf(body).readDoubleBE(), bufferOf(body).readDoubleBE(8)];
  return databaseBytesMax >= 0 && filesBytesMax >= 0 ? { databaseBytesMax, filesBytesMax } : null;
}
