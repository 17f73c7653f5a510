import type { FileStorageSettings } from '../file-storage-settings.ts';
import type { Backend } from './backend.ts';
import { FilesBackend } from './files.ts';
import { LevelBackend } from './level.ts';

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
