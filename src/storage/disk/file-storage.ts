import { basename, dirname, resolve } from 'node:path';
import type { DirectoryLock } from '../../platform/disk.ts';
import { fileNameProblem } from '../../platform/file-names.ts';
import { nodeVersionsWithZstd } from '../../platform/work.ts';
import type { NodeId } from '../../raft/identity.ts';
import {
  andThen,
  type Check,
  formatValue,
  isIntegerIn,
  isOptions,
  isText,
  type OptionTable,
  platformKey,
  required,
  validateOptions,
} from '../../raft/option-validation.ts';
import type { Storage, StorageOpenRequest } from '../contract.ts';
import { StorageRefused } from '../errors.ts';
import { refuseBadName } from '../names.ts';
import { loadBackend } from './backends/make-backend.ts';
import { FileStorageInstance } from './file-storage-instance.ts';
import type { FileStorageSettings } from './file-storage-settings.ts';
import { type CodecName, codecs } from './format/block-header.ts';
import { noScrub } from './log/scrub.ts';
import {
  FORMAT_VERSION,
  type FoundIdentity,
  type IdentityRecord,
  readIdentity,
} from './metadata/identity-file.ts';
import { finishQuarantine, quarantineStorage } from './recovery/quarantine.ts';
import { wipeStorage } from './recovery/wipe.ts';
import { asRefusal, lostIdentityError } from './refusals.ts';
import { nodeStoragePlatform, type StoragePlatform } from './storage-platform.ts';

export const SEGMENT_BYTES = 64 * 1024 * 1024;
const SEGMENT_BYTES_MIN = 512;
/**
 * The upper limit on the size of a segment file. A segment can only be deleted as a whole, and must be read
 * in full at startup if its index file is missing or cannot be trusted.
 */
const SEGMENT_BYTES_MAX = 1024 * 1024 * 1024;
const SCRUB_INTERVAL_MS = 3_600_000;
const SCRUB_BYTES_PER_SECOND = 4 * 1024 * 1024;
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
   * changes. `zstd` needs Node 22.15, 23.8, or 24 and later, both to write and to open the directory
   * afterwards. Default `none`.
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
  /** @deprecated Use `platform`, which takes precedence. */
  readonly doors?: StoragePlatform | undefined;
}

/**
 * Creates a storage that keeps its data in a local directory.
 *
 * @throws StorageRefused (`wrong-options`), listing every problem with the options.
 */
export function fileStorage(options: FileStorageOptions): Storage {
  const settings = fileStorageSettings(options);
  return { open: (request) => openDirectory(settings, request) };
}

/**
 * Validates the options and fills in defaults.
 *
 * @throws StorageRefused (`wrong-options`).
 */
export function fileStorageSettings(options: FileStorageOptions): FileStorageSettings {
  const problems = validateOptions(options, storageOptions).map((problem) => `- ${problem}`);
  if (problems.length > 0) {
    throw new StorageRefused('wrong-options', `invalid storage options:\n${problems.join('\n')}`);
  }
  return {
    // Resolve the path now, because the working directory may change later. A custom platform's paths are not
    // local, so they are left unchanged.
    directory: options[platformKey(options)] === undefined ? resolve(options.directory) : options.directory,
    backend: options.backend ?? 'files',
    codec: options.codec ?? 'none',
    shards: options.shards ?? 1,
    segmentBytes: Math.min(options.segmentBytes ?? SEGMENT_BYTES, SEGMENT_BYTES_MAX),
    scrub: {
      intervalMs: options.scrubIntervalMs ?? SCRUB_INTERVAL_MS,
      bytesPerSecond: options.scrubBytesPerSecond ?? SCRUB_BYTES_PER_SECOND,
    },
    reserveBytes: options.reserveBytes ?? null,
    platform: options[platformKey(options)] ?? nodeStoragePlatform(),
  };
}

/**
 * Locks the directory and opens the storage in it. If the storage has lost its identity, vote or compaction
 * point and the request sets `putAside`, the old data is first moved to a quarantine folder.
 *
 * @throws StorageRefused
 */
export async function openDirectory(
  given: FileStorageSettings,
  request: StorageOpenRequest,
): Promise<FileStorageInstance> {
  const settings = request.isShared === true ? { ...given, isShared: request.isShared } : given;
  const { directory, platform } = settings;
  refuseBadName('id', request.id);
  await loadBackend(settings);
  try {
    await platform.disk.makeDirectory(directory);
    await platform.disk.syncDirectory(dirname(directory));
    const lock = await platform.disk.lock(directory);
    try {
      const found = await readIdentity(platform.disk, directory);
      if (found.kind === 'found') refuseMismatch(settings, request, found.identity);
      const instance = await openFound(settings, request, found, lock).catch(async (error: unknown) => {
        if (request.putAside !== true || !(error instanceof StorageRefused)) throw error;
        const { lostPromises } = error;
        if (lostPromises === null) throw error;
        const clusterId = found.kind === 'found' ? found.identity.clusterId : null;
        // The empty storage that replaces the quarantined one keeps the cluster id, so that it can only
        // rejoin the same cluster.
        const fresh = { ...newIdentity(settings, request.id), clusterId };
        const identity = await quarantineStorage(settings, fresh, lostPromises.what);
        return FileStorageInstance.open(settings, identity, { isNew: true, lock });
      });
      if (request.onSpace !== undefined) instance.watchSpace(request.onSpace);
      return instance;
    } catch (error) {
      await lock.release().catch(() => {});
      throw error;
    }
  } catch (error) {
    throw asRefusal(directory, error);
  }
}

/**
 * Opens a locked directory according to its identity file: creates a new storage, opens the existing one, or
 * first completes a wipe or quarantine.
 *
 * @throws StorageRefused
 */
async function openFound(
  settings: FileStorageSettings,
  request: StorageOpenRequest,
  found: FoundIdentity,
  lock: DirectoryLock,
): Promise<FileStorageInstance> {
  if (found.kind === 'damaged') {
    const what = 'the identity file is damaged, so it is not known whose storage this is';
    throw lostIdentityError(settings.directory, what);
  }
  const before = found.kind === 'found' ? found.identity : null;
  const known = before?.incarnation === request.forget ? null : before;
  const identity = known ?? newIdentity(settings, request.id, before?.putAside);
  if (before === null) return FileStorageInstance.open(settings, identity, { isNew: true, lock });
  if (identity.boot > 0) return FileStorageInstance.open(settings, identity, { isNew: false, lock });
  const isQuarantinePending = identity.putAside?.isMoved === false;
  if (!isQuarantinePending) await wipeStorage(settings, identity);
  const cleared = isQuarantinePending ? await finishQuarantine(settings, identity) : identity;
  return FileStorageInstance.open(settings, cleared, { isNew: true, lock });
}

/**
 * Creates the identity record of a new or emptied storage, with a new incarnation id.
 *
 * @param putAside - The record of an earlier quarantine of damaged data, which every later identity in the
 *   directory keeps.
 */
function newIdentity(
  { platform, shards, backend }: FileStorageSettings,
  id: NodeId,
  putAside?: IdentityRecord['putAside'],
): IdentityRecord {
  const incarnation = Buffer.from(platform.random.bytes(8)).toString('hex');
  const fresh = { format: FORMAT_VERSION, id, incarnation, boot: 0, clusterId: null, shards, backend };
  return putAside === undefined ? fresh : { ...fresh, putAside };
}

/**
 * Refuses a directory with a different format, replica id or cluster id, or one that was created with a
 * different backend or shard count.
 */
function refuseMismatch(
  { directory, shards, backend }: FileStorageSettings,
  request: StorageOpenRequest,
  identity: IdentityRecord,
): void {
  if (identity.format !== FORMAT_VERSION) {
    throw new StorageRefused(
      'other-format',
      `${directory} has format ${identity.format}; this version reads format ${FORMAT_VERSION}`,
    );
  }
  if (identity.id !== request.id) {
    throw new StorageRefused(
      'other-replica',
      `${directory} belongs to replica ${identity.id}, not to ${request.id}. Check the id and the directory.`,
    );
  }
  if (
    request.clusterId !== undefined &&
    identity.clusterId !== null &&
    identity.clusterId !== request.clusterId
  ) {
    throw new StorageRefused(
      'other-cluster',
      `${directory} belongs to cluster ${identity.clusterId}, not to ${request.clusterId}. Check the directory.`,
    );
  }
  if (identity.backend !== backend || identity.shards !== shards) {
    throw new StorageRefused(
      'wrong-options',
      `${directory} was created with backend ${identity.backend} and ${identity.shards} shards, ` +
        `not with ${backend} and ${shards}; these cannot be changed. Open it with the original options.`,
    );
  }
}

export const storageOptions: OptionTable<FileStorageOptions> = {
  directory: required(andThen(expecting('a path', isText), validateDirectoryName)),
  backend: expecting('"files" or "level"', (name) => name === 'files' || name === 'level'),
  codec: andThen(
    expecting('"none", "gzip" or "zstd"', (name) => isText(name) && Object.hasOwn(codecs, name)),
    validateCodecSupport,
  ),
  shards: anInteger(1, 64),
  segmentBytes: anInteger(SEGMENT_BYTES_MIN),
  reserveBytes: anInteger(0),
  scrubIntervalMs: anInteger(0, SCRUB_INTERVAL_MS_MAX),
  scrubBytesPerSecond: anInteger(1024),
  platform: expecting('an object', isOptions),
  doors: expecting('an object', isOptions),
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
  const problem =
    options[platformKey(options)] === undefined ? fileNameProblem(basename(String(path))) : null;
  return problem === null ? [] : [`${name}: found ${formatValue(path)}, but ${problem}`];
}

function validateCodecSupport(name: string, codec: unknown, options: FileStorageOptions): string[] {
  const platform = options[platformKey(options)];
  if (codec !== 'zstd' || (isOptions(platform) ? platform : nodeStoragePlatform()).work.zstd !== null)
    return [];
  return [`${name}: "zstd" needs ${nodeVersionsWithZstd}; this Node does not have it`];
}

/**
 * The settings with which the offline tools open a storage: no compression, no background check for
 * corruption, and no free-space reserve.
 */
export const offlineSettings = {
  codec: 'none',
  segmentBytes: SEGMENT_BYTES,
  scrub: noScrub,
  reserveBytes: 0,
} as const;
