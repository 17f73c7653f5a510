import type { GroupId } from '../../../raft/identity.ts';
import type { SealedBlock } from '../format/block.ts';
import type { BlockHeader } from '../format/block-header.ts';
import type { StrayBytes } from './stray-bytes.ts';

/** Where a block is stored: a byte range of a segment file, or for LevelDB a group and a block number. */
export interface BlockLocation {
  readonly container: unknown;
  readonly offset: number;
  readonly length: number;
}

/**
 * A log block found while scanning the disk: either intact, or damaged but still identifiable by its group
 * and block number.
 */
export type ScannedBlock =
  | { readonly intact: true; readonly header: BlockHeader; readonly location: BlockLocation }
  | { readonly intact: false; readonly group: GroupId; readonly number: number; readonly torn: boolean };

export interface Scan {
  readonly blocks: Iterable<ScannedBlock>;
  readonly stray: StrayBytes;
  /**
   * Why some or all of the storage shard's data could not be read, or null if everything was read. The blocks
   * in the unreadable part count as missing.
   */
  readonly unreadable: string | null;
}

export interface ScanOptions {
  /**
   * If true, the startup scan that lists the stored log blocks reads every byte. Otherwise a backend may list
   * blocks from the index files that it wrote earlier, and damage to a block is only detected when that block
   * is read.
   */
  readonly isFullScan: boolean;
}

/**
 * A file that cannot be deleted yet because some group still needs blocks in it. Its blocks can only be
 * deleted together.
 */
export interface PinnedFile {
  /** The gain from deleting the file: its size, plus an allowance for each deleted log with blocks in it. */
  readonly bytes: number;
  /**
   * For each Raft group that may still need this log file, the highest number among the group's blocks in the
   * file.
   */
  readonly highest: ReadonlyMap<GroupId, number>;
}

/**
 * Stores the log blocks (batches of encoded entries) of one storage shard. At most one append is in flight at
 * a time.
 */
export interface Backend {
  /**
   * True if the backend copies appended bytes, so that the caller may reuse the buffers once `append` has
   * resolved.
   */
  readonly copiesBlocks: boolean;
  /** Lists all stored blocks without modifying anything. Call it once, before any other method. */
  scan(options: ScanOptions): Promise<Scan>;
  /**
   * Makes the data that `scan` found durable, even if an earlier process wrote it without syncing it. Call it
   * before any append.
   */
  settle(): Promise<void>;
  /** Returns the name of a file in use that another program has deleted, or null if there is none. */
  findMissingFile(): Promise<string | null>;
  /**
   * Appends the blocks, and resolves with their locations, in the same order, once they are durable.
   * `whileSyncing` is called after the disk I/O has started, so work done in it overlaps with the wait.
   */
  append(blocks: readonly SealedBlock[], whileSyncing?: () => void): Promise<BlockLocation[]>;
  /** Reads the current bytes of one block, without verifying them. */
  read(location: BlockLocation): Promise<Buffer>;
  /** Reads several blocks of one group, given in log order, with as few reads as are worthwhile. An unreadable one may be empty. */
  readTogether(locations: readonly BlockLocation[]): Promise<Buffer[]>;
  /**
   * Records that a log block was found damaged, so that the next startup reads and verifies the stored data
   * instead of trusting an index file that lists the block as intact.
   */
  flagDamaged(location: BlockLocation): Promise<void>;
  /** Deletes a Raft group's log blocks with numbers below `number`. The deletion may be deferred. */
  dropBelow(group: GroupId, number: number): Promise<void>;
  /**
   * Deletes all blocks of a Raft group that is no longer written. The deletion may be deferred. `onGone` is
   * called once no block of the group is left and no crash can bring one back.
   *
   * @returns whether the caller must now call `commitDrops`.
   */
  dropGroup(group: GroupId, onGone: () => void): Promise<boolean>;
  /** Does the part of `dropGroup` that must not overlap with an append. */
  commitDrops(): Promise<void>;
  /** Keeps later blocks out of the files of a group that is no longer written. It must not overlap with an append. */
  setApart?(group: GroupId): Promise<void>;
  /** Frees the space of a dropped group, if the backend would otherwise leave that until later. */
  reclaim?(group: GroupId): Promise<void>;
  /**
   * Returns, oldest first, the files that cannot be deleted because some groups still need blocks in them,
   * although other groups no longer do.
   */
  pinnedFiles(): readonly PinnedFile[];
  /**
   * Quarantines the data that the scan could not read by moving it to `folder`, which must not exist yet. If
   * there is such data, this must be called before any append. The move is durable once the source and target
   * directories are synced. This method syncs all of them except the parent of `folder`.
   */
  quarantine(folder: string): Promise<void>;
  close(): Promise<void>;
  /**
   * Deletes every block, damaged or not. Call it instead of `scan`. The deletion is durable when it resolves.
   */
  erase(): Promise<void>;
}
