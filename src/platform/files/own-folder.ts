// Keeps Kontiki's folders from other users and from git. Nothing here throws: a member works without these safeguards, and its
// storage reports a folder that cannot be written.
import { chmodSync, closeSync, fsyncSync, mkdirSync, openSync, statSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';

const TEXT =
  '# Kontiki wrote this file, so that git and file watchers skip its data. It never overwrites it.\n*\n';

/** Creates a folder that only Kontiki uses, unless it exists, and keeps it from other users and from git. */
export function protectFolder(folder: string): void {
  writeIgnoreFile(folder);
  closeToOthers(folder);
}

/** Creates a directory with a `.gitignore` for all of its contents, unless it has one. */
export function writeIgnoreFile(directory: string): void {
  try {
    // The storage syncs the parents of only those directories that it creates itself.
    if (mkdirSync(directory, { recursive: true }) !== undefined) syncFolder(dirname(directory));
    writeFileSync(join(directory, '.gitignore'), TEXT, { flag: 'wx' });
  } catch {}
}

/** The folder's group keeps its rights, as it does for the files of a storage. */
export function closeToOthers(folder: string): void {
  try {
    const { mode } = statSync(folder);
    if ((mode & 0o007) !== 0) chmodSync(folder, mode & 0o7770);
  } catch {}
}

function syncFolder(path: string): void {
  // Windows cannot sync a folder.
  if (process.platform === 'win32') return;
  const descriptor = openSync(path, 'r');
  try {
    fsyncSync(descriptor);
  } finally {
    closeSync(descriptor);
  }
}
