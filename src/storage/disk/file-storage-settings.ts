import type { Pin } from '../../platform/files/pinned-directories.ts';
import type { CodecName } from './format/block-header.ts';
import type { ScrubPace } from './log/scrub.ts';
import type { StoragePlatform } from './storage-platform.ts';

/** The options of a file storage, with defaults filled in. */
export interface FileStorageSettings {
  readonly directory: string;
  /** Present while a replica has a local directory open. It is released together with the directory's lock. */
  readonly pin?: Pin;
  readonly backend: 'files' | 'level';
  readonly codec: CodecName;
  readonly shards: number;
  readonly segmentBytes: number;
  readonly scrub: ScrubPace;
  /**
   * The disk space to keep free, in bytes. null selects the default, which depends on the size of the disk.
   */
  readonly reserveBytes: number | null;
  readonly platform: StoragePlatform;
  /**
   * Set when a copy of a directory is opened only to read its log, and no replica will run on it. The log is
   * verified in full when opened, because damage found later could not be repaired. If term and vote are lost
   * it still opens, assuming no vote and the highest term recorded in its blocks.
   */
  readonly logOnly?: true;
  /** Whether several groups share the storage. See `StorageOpenRequest.isShared`. */
  readonly isShared?: true;
}
