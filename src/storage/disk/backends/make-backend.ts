import { messageOf } from '../../../platform/thrown-value.ts';
import { StorageRefused } from '../../errors.ts';
import type { FileStorageSettings } from '../file-storage-settings.ts';
import type { Backend } from './backend.ts';
import { FilesBackend } from './files.ts';
import { LevelBackend } from './level.ts';

/**
 * Loads the code that the backend needs. Call it before `makeBackend`.
 *
 * @throws StorageRefused (`wrong-options`) if LevelDB is needed and cannot be loaded.
 */
export async function loadBackend({
  backend,
  platform,
}: Pick<FileStorageSettings, 'backend' | 'platform'>): Promise<void> {
  if (backend !== 'level') return;
  await platform.openDatabase.load?.().catch((cause: unknown) => {
    throw new StorageRefused(
      'wrong-options',
      `backend "level" needs LevelDB's native binary, which cannot be loaded (${messageOf(cause).split('\n')[0]}). ` +
        'Install the package `level` with its build script and keep it out of any bundle, or use backend "files".',
      { cause },
    );
  });
}

/**
 * Creates the block store of one storage shard: segment files or LevelDB, depending on the settings.
 *
 * @param seed - The initial value of the storage's block checksums.
 */
export function makeBackend(
  settings: Pick<FileStorageSettings, 'backend' | 'segmentBytes' | 'platform'>,
  folder: string,
  seed: number,
): Backend {
  const { backend, platform, segmentBytes } = settings;
  if (backend === 'level') return new LevelBackend(platform, folder, seed);
  return new FilesBackend(platform.disk, folder, seed, segmentBytes);
}
