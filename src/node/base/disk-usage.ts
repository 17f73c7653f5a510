// The part of the contract with a writer that concerns disk space. See `DiskBudget`.

export interface SpaceHooks {
  /** Whether the writer applies nothing until its disk has more space. */
  readonly isPaused: boolean;
  /** Measures between two statements, when none has temporary files. Resolves with null if it cannot. */
  measure(): Promise<DiskUsage | null>;
  /** Begins a checkpoint, which frees the space of a long WAL unless a snapshot or another program still reads it. */
  checkpoint(): void;
}

export interface DiskUsage {
  readonly freeBytes: number;
  /** The size of the database file, which includes its free pages. */
  readonly fileBytes: number;
  readonly walBytes: number;
  /** The size that the file will have after the next checkpoint. */
  readonly databaseBytes: number;
  /** The space that the WAL needs for ordinary writes. */
  readonly headroomBytes: number;
}

export interface DiskRoom {
  /** The size up to which the database may grow. */
  readonly databaseBytesMax: number;
  /** The most that the database, its WAL and its temporary files may take at any moment. */
  readonly filesBytesMax: number;
}

/** The room that this member and a quorum all have. */
export interface SharedRoom extends DiskRoom {
  /** The member whose disk sets `databaseBytesMax`. */
  readonly member: string;
  /** The free space that a trial must leave on this member's disk. */
  readonly freeBytesMin: number;
}

export interface RoomSource {
  /** Returns null if no limit is known. */
  room(): SharedRoom | null;
  /** Returns whether there is ample room for a command of this encoded size that skips its trial, and sets it aside. */
  admitsUntried(bytes: number): boolean;
}
