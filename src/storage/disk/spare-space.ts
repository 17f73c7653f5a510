// A quarantined log can be deleted only by opening its storage and writing to it, and a full disk allows neither. While a
// storage has such a log, it therefore keeps a file without meaning, which `kontiki quarantine` deletes first.
import { type Disk, nullWhenMissing } from '../../platform/disk.ts';
import type { FileStorageSettings } from './file-storage-settings.ts';

export const SPARE_SPACE = 'spare-space';
/** LevelDB rewrites its write buffer when it opens, and merges tables in order to free their space. */
const BYTES = { files: 2 * 2 ** 20, level: 16 * 2 ** 20 } as const;
/** The replica needs the rest to catch up. */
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

/** Zeros would take no space on a file system that compresses. These bytes come from a linear congruential generator. */
function incompressible(length: number): Uint8Array {
  const words = new Int32Array(Math.ceil(length / 4));
  for (let at = 0, state = 0; at < words.length; at += 1) {
    state = (Math.imul(state, 1664525) + 1013904223) | 0;
    words[at] = state ^ (state >>> 16);
  }
  return new Uint8Array(words.buffer, 0, length);
}
