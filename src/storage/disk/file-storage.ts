import { dirname, resolve } from 'node:path';
import type { DirectoryLock } from '../../platform/disk.ts';
import { type Link, pinDirectory, pinnedPath } from '../../platform/files/pinned-directories.ts';
import { labHooks, registered } from '../../platform/lab-hooks.ts';
import { validateOptions } from '../../raft/option-validation.ts';
import type { Storage, StorageOpenRequest } from '../contract.ts';
import { StorageRefused } from '../errors.ts';
import { refuseBadName } from '../names.ts';
import { loadBackend } from './backends/make-backend.ts';
import { FileStorageInstance } from './file-storage-instance.ts';
import { type FileStorageOptions, storageOptions } from './file-storage-options.ts';
import type { FileStorageSettings } from './file-storage-settings.ts';
import { noScrub } from './log/scrub.ts';
import {
  FORMAT_VERSION,
  type FoundIdentity,
  type IdentityRecord,
  newIdentity,
  readIdentity,
} from './metadata/identity-file.ts';
import { finishQuarantine, quarantineStorage } from './recovery/quarantine.ts';
import { wipeStorage } from './recovery/wipe.ts';
import { asRefusal, lostIdentityError } from './refusals.ts';
import { nodeStoragePlatform } from './storage-platform.ts';

export type { FileStorageOptions };

export const SEGMENT_BYTES = 64 * 1024 * 1024;
/**
 * The upper limit on the size of a segment file. A segment can only be deleted as a whole, and must be read
 * in full at startup if its index file is missing or cannot be trusted.
 */
const SEGMENT_BYTES_MAX = 1024 * 1024 * 1024;
const SCRUB_INTERVAL_MS = 3_600_000;
const SCRUB_BYTES_PER_SECOND = 4 * 1024 * 1024;

/**
 * Creates a storage that keeps its data in a local directory.
 *
 * @throws StorageRefused (`wrong-options`), listing every problem with the options.
 */
export function fileStorage(options: FileStorageOptions): Storage {
  const settings = fileStorageSettings(options);
  const storage: Storage =
    options.platform === undefined
      ? onLocalDisk(settings)
      : { open: (request) => openDirectory(settings, request) };
  return registered(storage, { directory: settings.directory });
}

function onLocalDisk(settings: FileStorageSettings): Storage {
  let link: Link | null = null;
  return {
    open(request) {
      // The storage can reopen while a link in its path is missing.
      const pin = pinDirectory(settings.directory, link);
      link = pin.link;
      return openDirectory({ ...settings, pin }, request).catch((error: unknown) => {
        pin.release();
        throw error;
      });
    },
  };
}

/**
 * Validates the options and fills in defaults.
 *
 * @throws StorageRefused (`wrong-options`).
 */
function fileStorageSettings(options: FileStorageOptions): FileStorageSettings {
  const problems = validateOptions(options, storageOptions).map((problem) => `- ${problem}`);
  if (problems.length > 0) {
    throw new StorageRefused('wrong-options', `invalid storage options:\n${problems.join('\n')}`);
  }
  return {
    // Resolve the path now, because the working directory may change later. A custom platform's paths are not
    // local, so they are left unchanged.
    directory: options.platform === undefined ? resolve(options.directory) : options.directory,
    backend: options.backend ?? 'files',
    codec: options.codec ?? 'none',
    shards: options.shards ?? 1,
    segmentBytes: Math.min(options.segmentBytes ?? SEGMENT_BYTES, SEGMENT_BYTES_MAX),
    scrub: {
      intervalMs: options.scrubIntervalMs ?? SCRUB_INTERVAL_MS,
      bytesPerSecond: options.scrubBytesPerSecond ?? SCRUB_BYTES_PER_SECOND,
    },
    reserveBytes: options.reserveBytes ?? null,
    platform: options.platform ?? nodeStoragePlatform(),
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
  const settings = underLab(request.isShared === true ? { ...given, isShared: request.isShared } : given);
  const { directory, platform } = settings;
  refuseBadName('id', request.id);
  await loadBackend(settings);
  try {
    await platform.disk.makeDirectory(directory);
    await platform.disk.syncDirectory(dirname(pinnedPath(directory)));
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
      if (request.onSpace !== undefined) instance.watchDisk(request.onSpace);
      return instance;
    } catch (error) {
      await lock.release().catch(() => {});
      throw error;
    }
  } catch (error) {
    throw asRefusal(directory, error);
  }
}

/** Lets the lab, if it runs this program, check the directory and inject its faults into the disk. */
function underLab(settings: FileStorageSettings): FileStorageSettings {
  const lab = labHooks();
  if (lab === undefined) return settings;
  const { directory, platform } = settings;
  lab.checkPath('storage', directory);
  return { ...settings, platform: { ...platform, disk: lab.withFaults(platform.disk) } };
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
  if (before !== null && known === null && request.quarantineReason !== undefined) {
    const fresh = { ...newIdentity(settings, request.id), clusterId: before.clusterId };
    const successor = await quarantineStorage(settings, fresh, request.quarantineReason);
    return FileStorageInstance.open(settings, successor, { isNew: true, lock });
  }
  const identity = known ?? newIdentity(settings, request.id, before?.putAside);
  if (before === null) return FileStorageInstance.open(settings, identity, { isNew: true, lock });
  if (identity.boot > 0) return FileStorageInstance.open(settings, identity, { isNew: false, lock });
  const isQuarantinePending = identity.putAside?.isMoved === false;
  if (!isQuarantinePending) await wipeStorage(settings, identity);
  const cleared = isQuarantinePending ? await finishQuarantine(settings, identity) : identity;
  return FileStorageInstance.open(settings, cleared, { isNew: true, lock });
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
      `${directory} belongs to replica ${identity.id}, not to ${request.id}. Check the id and the directory. ` +
        `If this server was started as ${identity.id} by mistake, it is safe to empty the directory once the real ${identity.id} is ` +
        'ready on another one, or while no cluster has been formed yet (see `kontiki status`). Otherwise keep it, ' +
        `because the cluster may rely on what ${identity.id} has stored there.`,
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
