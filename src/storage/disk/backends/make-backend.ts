import type { FileStorageSettings } from '../file-storage-settings.ts';
import type { Backend } from './backend.ts';
import { FilesBackend } from './files.ts';
import { LevelBackend } from './level.ts';

/**
 * Creates the backend of one shard.
 *
 * @param seed - The initial value of the storage's block checksums.
 */
export function makeBackend(
  settings: Pick<FileStorageSettings, 'backend' | 'segmentBytes' | 'doors'>,
  folder: string,
  seed: number,
): Backend {
  const { backend, doors, segmentBytes } = settings;
  if (backend === 'level') return new LevelBackend(doors, folder, seed);
  return new FilesBackend(doors.disk, folder, seed, segmentBytes);
}
