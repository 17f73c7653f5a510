import { closeSync, existsSync, mkdirSync, openSync, readdirSync, readSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { codeOf } from '../../../../src/platform/thrown-value.ts';

/**
 * The content of a directory at one moment, which is what a killed process leaves behind. It maps relative paths to
 * the bytes of a file, or to null for a directory. Parents come before their content.
 */
export type DirectoryImage = ReadonlyMap<string, Buffer | null>;

export const emptyImage: DirectoryImage = new Map();

const READS_MAX = 100;
const buffer = Buffer.allocUnsafe(64 * 1024);

/**
 * Copies a directory into memory. Another thread, such as LevelDB's compaction, may be writing to it, so it is read
 * until two passes agree.
 */
export function captureImage(directory: string): DirectoryImage {
  let last: DirectoryImage | null = null;
  for (let reads = 0; reads < READS_MAX; reads += 1) {
    const image = readOnce(directory);
    if (image !== null && last !== null && isSameImage(image, last)) return image;
    last = image;
  }
  throw new Error(`underFaults cannot copy ${directory}, because another thread keeps changing it`);
}

/** Writes an image into an existing, empty directory. */
export function writeImage(directory: string, image: DirectoryImage): void {
  for (const [path, bytes] of image) {
    if (bytes === null) mkdirSync(join(directory, path));
    else writeFileSync(join(directory, path), bytes);
  }
}

export function isSameImage(one: DirectoryImage, other: DirectoryImage): boolean {
  const isSame = ([path, bytes]: readonly [string, Buffer | null]): boolean => {
    const found = other.get(path);
    return bytes && found ? bytes.equals(found) : bytes === found;
  };
  return one.size === other.size && [...one].every(isSame);
}

/** Returns null if an entry vanished while the directory was read. */
function readOnce(root: string): DirectoryImage | null {
  const image = new Map<string, Buffer | null>();
  const visit = (folder: string): void => {
    for (const entry of readdirSync(join(root, folder), { withFileTypes: true })) {
      const path = join(folder, entry.name);
      if (entry.isFile()) image.set(path, readUnlessLocked(join(root, path)));
      else if (entry.isDirectory()) {
        image.set(path, null);
        visit(path);
      }
    }
  };
  try {
    // A state machine may delete its directory to discard its state.
    if (existsSync(root)) visit('');
    return image;
  } catch (error) {
    if (codeOf(error) === 'ENOENT') return null;
    throw error;
  }
}

/** Windows refuses to read a lock file, whose content does not outlast its process anyway. */
function readUnlessLocked(path: string): Buffer {
  try {
    return readWithoutStat(path);
  } catch (error) {
    if (codeOf(error) === 'EBUSY') return Buffer.alloc(0);
    throw error;
  }
}

/**
 * `readFileSync` calls `fstat`, and Node keeps the results of all such calls in one array. An image is also taken
 * just before the callback of an asynchronous `stat` runs, which would then get the wrong result.
 */
function readWithoutStat(path: string): Buffer {
  const fd = openSync(path, 'r');
  try {
    const parts: Buffer[] = [];
    for (let bytes = readSync(fd, buffer); bytes > 0; bytes = readSync(fd, buffer))
      parts.push(Buffer.from(buffer.subarray(0, bytes)));
    return Buffer.concat(parts);
  } finally {
    closeSync(fd);
  }
}
