// The default directory lies inside a project. Tools such as Tailwind watch every file there that git does not ignore, and would
// rebuild after each write to the log.
import { closeSync, fsyncSync, mkdirSync, openSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';

const TEXT =
  '# Kontiki wrote this file, so that git and file watchers skip its data. It never overwrites it.\n*\n';

/** Creates a directory with a `.gitignore` for all of its contents, unless it has one. It never throws. */
export function writeIgnoreFile(directory: string): void {
  try {
    // The storage syncs the parents of only those directories that it creates itself.
    if (mkdirSync(directory, { recursive: true }) !== undefined) syncFolder(dirname(directory));
    writeFileSync(join(directory, '.gitignore'), TEXT, { flag: 'wx' });
  } catch {
    // The member works without the file, and its storage reports a directory that cannot be written.
  }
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
