import { basename } from 'node:path';
import { fileNameProblem } from '../../platform/file-names.ts';
import {
  andThen,
  type Check,
  formatValue,
  isIntegerIn,
  isOptions,
  isText,
  type OptionTable,
  required,
} from '../../raft/option-validation.ts';
import { type CodecName, codecs } from './format/block-header.ts';
import type { StoragePlatform } from './storage-platform.ts';

const SEGMENT_BYTES_MIN = 512;
/** The longest delay that a Node timer supports. */
const SCRUB_INTERVAL_MS_MAX = 2 ** 31 - 1;

export interface FileStorageOptions {
  /** The data directory, created if it is missing. Each replica needs its own. */
  readonly directory: string;
  /**
   * How log blocks are stored: in segment files or in LevelDB. Fixed when the storage is created. Default
   * `files`.
   */
  readonly backend?: 'files' | 'level' | undefined;
  /**
   * The compression for new log blocks, applied where it saves space. Existing blocks stay readable when it
   * changes. Default `none`.
   */
  readonly codec?: CodecName | undefined;
  /**
   * The number of independent write queues and file sets over which groups are spread. Fixed when the storage
   * is created. Default 1, at most 64.
   */
  readonly shards?: number | undefined;
  /**
   * The size at which the `files` backend starts a new segment file. A segment is deleted as a unit once
   * snapshots have made all of it obsolete. Default 64 MiB, at least 512 bytes; values above 1 GiB are
   * treated as 1 GiB. May be changed at any time.
   */
  readonly segmentBytes?: number | undefined;
  /**
   * The delay before the first scrub and between scrubs, in milliseconds. A scrub reads all blocks of the
   * open logs to find corruption that no read has hit yet. Damage is reported as for a normal read, and
   * repaired from other replicas. 0 disables scrubbing. Default one hour.
   */
  readonly scrubIntervalMs?: number | undefined;
  /**
   * The read rate of the background check for corruption (scrub), in bytes per second. Default 4 MiB, at
   * least 1 KiB.
   */
  readonly scrubBytesPerSecond?: number | undefined;
  /**
   * When free space on the directory's disk drops below this, the replica stops accepting entries until 1.5
   * times this amount is free (docs/reference/disk-space.md). 0 disables the check. Default 128 MiB, but at most 5% of
   * the disk.
   */
  readonly reserveBytes?: number | undefined;
  /**
   * The platform interfaces (clock, disk and so on). Defaults to the real ones; a simulation supplies its
   * own.
   */
  readonly platform?: StoragePlatform | undefined;
}

export const storageOptions: OptionTable<FileStorageOptions> = {
  directory: required(andThen(expecting('a path', isText), validateDirectoryName)),
  backend: expecting('"files" or "level"', (name) => name === 'files' || name === 'level'),
  codec: expecting('"none", "gzip" or "zstd"', (name) => isText(name) && Object.hasOwn(codecs, name)),
  shards: anInteger(1, 64),
  segmentBytes: anInteger(SEGMENT_BYTES_MIN),
  reserveBytes: anInteger(0),
  scrubIntervalMs: anInteger(0, SCRUB_INTERVAL_MS_MAX),
  scrubBytesPerSecond: anInteger(1024),
  platform: expecting('an object', isOptions),
};

/** Like the shared `expecting`, but the messages of a storage name the value first. */
function expecting(expected: string, isValid: (value: unknown) => boolean): Check {
  return (name, value) =>
    isValid(value) ? [] : [`${name}: found ${formatValue(value)}, expected ${expected}`];
}

function anInteger(min: number, max?: number): Check {
  const range = max === undefined ? `of at least ${min}` : `from ${min} to ${max}`;
  return expecting(`an integer ${range}`, (value) => isIntegerIn(value, min, max));
}

function validateDirectoryName(name: string, path: unknown, options: FileStorageOptions): string[] {
  const problem = options.platform === undefined ? fileNameProblem(basename(String(path))) : null;
  return problem === null ? [] : [`${name}: found ${formatValue(path)}, but ${problem}`];
}
