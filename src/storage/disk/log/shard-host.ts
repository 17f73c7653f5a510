import type { Clock } from '../../../platform/clock.ts';
import type { Work } from '../../../platform/work.ts';
import type { HardState } from '../../../raft/effect.ts';
import type { GroupId } from '../../../raft/identity.ts';
import type { Index } from '../../../raft/log/entry.ts';
import type { CodecName } from '../format/block-header.ts';
import type { FloorRecord } from '../metadata/floor-file.ts';
import type { GroupLog, LogHost } from './group-log.ts';

/** The statistics of one disk commit, which is one append of blocks and one sync. */
export interface Commit {
  readonly blocks: number;
  readonly bytes: number;
  /** The size, without compression, of the log blocks that were appended with this sync. */
  readonly rawBytes: number;
  readonly tookMs: number;
}

/**
 * The operations that a storage shard (a write queue with its files) needs from the storage instance that
 * owns it.
 */
export interface ShardHost extends LogHost {
  readonly clock: Clock;
  readonly work: Work;
  readonly codec: CodecName;
  saveHardState(group: GroupId, hardState: HardState): Promise<void>;
  saveFloor(group: GroupId, floor: FloorRecord): Promise<void>;
  dropSnapshotsBelow(group: GroupId, index: Index): Promise<void>;
  advanceWatermark(group: GroupId, durableNumber: number): void;
  /** Returns a group's log, or null if it has not been opened by this storage instance. */
  logOf(group: GroupId): GroupLog | null;
  /**
   * Returns the block number below which a group's blocks have been compacted away and can be deleted, as far
   * as is known without opening its log.
   */
  deadBelow(group: GroupId): number;
  /**
   * Announces the number of a block that is still being synced. The record of the group's highest durable
   * block (the durability watermark) can then be encoded during the wait.
   */
  prepareWatermark(group: GroupId, durableNumber: number): void;
  written(writes: number): void;
  synced(commit: Commit): void;
}
