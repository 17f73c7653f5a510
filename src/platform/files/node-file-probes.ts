import { readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';

/**
 * Returns the size of a local file, or 0 if it is missing. Like `createMarkerFile`, it is synchronous, for code
 * that runs between the calls of a synchronous database driver.
 */
export function fileSizeOf(path: string): number {
  return statSync(path, { throwIfNoEntry: false })?.size ?? 0;
}

/** Returns the names in a local directory, or none if it cannot be read. */
export function fileNamesIn(directory: string): string[] {
  try {
    return readdirSync(directory);
  } catch {
    return [];
  }
}

/** Writes a small file if the disk allows it. The file is not synced. */
export function createMarkerFile(path: string, text: string): void {
  try {
    writeFileSync(path, text);
  } catch {
    // The caller is reporting an earlier error, which matters more than this one.
  }
}

/** Returns the relative paths of everything in a folder and its subfolders. */
export function listFolder(path: string): string[] {
  return readdirSync(path, { recursive: true, encoding: 'utf8' });
}

export function readFileBytes(path: string): Buffer {
  return readFileSync(path);
}
