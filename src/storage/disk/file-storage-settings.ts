import type { CodecName } from './format/block-header.ts';
import type { ScrubPace } from './log/scrub.ts';
import type { StoragePlatform } from './storage-platform.ts';

/** The options of a file storage, with defaults filled in. */
export interface FileStorageSettings {
  readonly directory: string;
  readonly backend: 'files' | 'level';
  readonly codec: CodecName;
  readonly shards: number;
  readonly segmentBytes: number;
  readonly scrub: ScrubPace;
  /** The free space to keep in reserve. null selects the default, which depends on the size of the disk. */
  readonly reserveBytes: number | null;
  readonly platform: StoragePlatform;
  /**
   * Set when only the log is needed, from a copy on which no replica will run. The log is verified in full
   * when opened, because damage found later could not be repaired. It opens even if term and vote are lost,
   * with no vote and the highest term in which a block was written.
   */
  readonly logOnly?: true;
  /** Whether several groups share the storage. See `StorageOpenRequest.isShared`. */
  readonly isShared?: true;
}
