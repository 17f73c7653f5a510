// The part of the contract with a writer that concerns disk space. See `DiskBudget`.
import type { SnapshotGuard } from '../../node/snapshots/snapshot-taker.ts';
import type { StorageSpace } from '../../storage/contract.ts';

export interface SpaceHooks extends Required<Pick<SnapshotGuard, 'whileFitting'>> {
  /** Whether the writer applies nothing until its disk has more space. */
  readonly isPaused: boolean;
  /**
   * Frees the space that the database no longer needs, and measures between two statements, when none has
   * temporary files. Resolves with null if it cannot.
   */
  measure(): Promise<DiskUsage | null>;
}

export interface DiskUsage {
  readonly freeBytes: number;
  readonly totalBytes: number;
  /** The size of the database file, which includes its free pages. */
  readonly fileBytes: number;
  readonly walBytes: number;
  /**
   * The part of the WAL that the member cannot free, because a reader or a lack of space prevents its
   * checkpoint.
   */
  readonly blockedWalBytes: number;
  /** The size that the file will have after the next checkpoint. */
  readonly databaseBytes: number;
  /** The size of the pages that are in use. */
  readonly usedBytes: number;
  /** The space that the WAL needs for ordinary writes. */
  readonly headroomBytes: number;
}

export interface DiskRoom {
  /** The size up to which the database may grow. */
  readonly databaseBytesMax: number;
  /** The most that the database, its WAL and its temporary files may take at any moment. */
  readonly filesBytesMax: number;
  /** The size that the database may have until the member has removed its free pages. */
  readonly unvacuumedBytesMax: number;
  /** The size of the whole disk, or 0 if it is unknown. */
  readonly diskBytes: number;
}

/** The room that this member and a quorum all have. */
export interface SharedRoom extends DiskRoom {
  /** The member whose disk sets `databaseBytesMax`, and has `diskBytes`. */
  readonly member: string;
  /** The free space that a trial must leave on this member's disk. */
  readonly freeBytesMin: number;
  /** The size of a database that fits three times on this member. It is never below `databaseBytesMax`. */
  readonly ownBudgetBytes: number;
  /** The size of the pages that were in use at this member's latest measurement. */
  readonly usedBytes: number;
}

export interface RoomSource {
  /** Returns null if no limit is known. */
  room(): SharedRoom | null;
  /** Returns the latest report of the log's storage on its disk, or null if it makes none. */
  storageSpace(): StorageSpace | null;
  /** Returns the size of the unfinished and older snapshots, whose space will soon be free. */
  spareSnapshotBytes(): number;
  /**
   * Returns whether there is ample room for a command of this encoded size that skips its trial, and sets it
   * aside.
   */
  admitsUntried(bytes: number): boolean;
}
