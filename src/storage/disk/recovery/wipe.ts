import { makeBackend } from '../backends/make-backend.ts';
import type { FileStorageSettings } from '../file-storage-settings.ts';
import { type IdentityRecord, writeIdentity } from '../metadata/identity-file.ts';
import { removeSnapshotsAndMetadata } from '../own-files.ts';
import { eraseShard } from './scan-shard.ts';

/**
 * Wipes a storage, leaving it as if newly created. The new identity is written first, with boot number 0. No
 * opened storage has that number, so it marks all other files as left over from the old incarnation. A crash
 * therefore leaves either the old storage intact, or one whose wipe is completed at the next open. If any old
 * data were deleted first, the old incarnation could be reopened as if it had never voted.
 *
 * @param identity - The new identity, with boot number 0. An attempt interrupted by a crash may already have
 *   written it. It is written again because an earlier process's rename may exist only in the page cache.
 */
export async function wipeStorage(settings: FileStorageSettings, identity: IdentityRecord): Promise<void> {
  const { directory, platform, shards } = settings;
  const { disk } = platform;
  await writeIdentity(disk, directory, identity);
  for (let number = 0; number < shards; number += 1) {
    const folder = `${directory}/shard-${number}`;
    await disk.makeDirectory(folder);
    await eraseShard(makeBackend(settings, folder, 0), folder);
  }
  await removeSnapshotsAndMetadata(disk, directory);
}
