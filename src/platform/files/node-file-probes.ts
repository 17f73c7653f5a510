import {
  chmodSync,
  copyFileSync,
  readdirSync,
  readFileSync,
  realpathSync,
  statSync,
  truncateSync,
  writeFileSync,
} from 'node:fs';
import { codeOf } from '../thrown-value.ts';
import { pinnedPath } from './pinned-directories.ts';

/**
 * Returns the size of a local file, or 0 if it is missing. Like `createMarkerFile`, it is synchronous, for code
 * that runs between the calls of a synchronous database driver.
 */
export function fileSizeOf(path: string): number {
  return statSync(pinnedPath(path), { throwIfNoEntry: false })?.size ?? 0;
}

/** Shortens a local file. This releases the process's POSIX locks on it. */
export function truncateFile(path: string, bytes: number): void {
  truncateSync(pinnedPath(path), bytes);
}

/**
 * Returns a number that changes when a local file is replaced by another. The result is null if there is no such file, and
 * undefined if an error leaves that open.
 */
export function fileIdOf(path: string): bigint | null | undefined {
  try {
    return statSync(pinnedPath(path), { bigint: true }).ino;
  } catch (error) {
    return codeOf(error) === 'ENOENT' || codeOf(error) === 'ENOTDIR' ? null : undefined;
  }
}

/** Returns the names in a local directory, or none if it cannot be read. */
export function fileNamesIn(directory: string): string[] {
  try {
    return readdirSync(pinnedPath(directory));
  } catch {
    return [];
  }
}

/** Writes a small file if the disk allows it. The file is not synced. */
export function createMarkerFile(path: string, text: string): void {
  try {
    writeFileSync(pinnedPath(path), text);
  } catch {
    // The caller is reporting an earlier error, which matters more than this one.
  }
}

/** Makes a file that another library has created as private as those of `Disk`, if it exists and its file system can. */
export function restrictFile(path: string): void {
  try {
    const { mode } = statSync(pinnedPath(path));
    if ((mode & 0o007) !== 0) chmodSync(pinnedPath(path), mode & 0o770);
  } catch {
    // Some volumes have fixed permissions, and some files belong to another user of the same group.
  }
}

/** Copies a file and those beside it that have these suffixes. Returns false if any of them has changed meanwhile. */
export function copyUnchanged(from: string, to: string, suffixes: readonly string[]): boolean {
  const real = realpathSync(from);
  const versionOf = (suffix: string): string | undefined => {
    const stat = statSync(real + suffix, { throwIfNoEntry: false });
    return stat && `${stat.size} ${stat.mtimeMs}`;
  };
  const before = new Map(['', ...suffixes].map((suffix) => [suffix, versionOf(suffix)]));
  const isUnchanged = (): boolean => [...before].every(([suffix, version]) => versionOf(suffix) === version);
  try {
    for (const [suffix, version] of before) {
      if (version === undefined) continue;
      copyFileSync(real + suffix, to + suffix);
      chmodSync(to + suffix, 0o600);
    }
  } catch (error) {
    if (isUnchanged()) throw error;
  }
  return isUnchanged();
}

/** Returns the relative paths of everything in a folder and its subfolders. */
export function listFolder(path: string): string[] {
  return readdirSync(path, { recursive: true, encoding: 'utf8' });
}

export function readFileBytes(path: string): Buffer {
  return readFileSync(path);
}
