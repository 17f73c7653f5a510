// A quarantined log can be deleted only by opening its storage and writing to it, and a full disk allows neither. While a
// storage has such a log, it therefore keeps a file without meaning, which `kontiki quarantine` deletes first.
import { incompressible } from '../../platform/bytes/incompressible.ts';
import { type Disk, nullWhenMissing } from '../../platform/disk.ts';
import type { FileStorageSettings } from './file-storage-settings.ts';

export const SPARE_SPACE = 'spare-space';
/**
 * The size of the file for each backend. LevelDB needs more, because it rewrites its write buffer when it opens, and
 * merges tables in order to free their space.
 */
const BYTES = { files: 2 * 2 ** 20, level: 16 * 2 ** 20 } as const;
/** The largest share of the free space that the file may take. The replica needs the rest to catch up. */
const FREE_SHARE_MAX = 1 / 4;

/** Creates the file, or completes it. */
export async function keepSpareSpace({ directory, backend, platform }: FileStorageSettings): Promise<void> {
  const { disk } = platform;
  const { freeBytes } = await disk.space(directory);
  const file = await disk.open(`${directory}/${SPARE_SPACE}`, { create: true });
  try {
    const size = await file.size();
    const missing = Math.floor(Math.min(BYTES[backend], freeBytes * FREE_SHARE_MAX)) - size;
    if (missing > 0) await file.write(size, incompressible(missing));
  } finally {
    await file.close();
  }
}

/** Returns whether there was any. */
export async function releaseSpareSpace(disk: Disk, directory: string): Promise<boolean> {
  return (await disk.remove(`${directory}/${SPARE_SPACE}`).catch(nullWhenMissing)) !== null;
}
