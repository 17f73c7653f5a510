import { closeSync, constants, fstatSync, openSync, readFileSync, statSync } from 'node:fs';

/**
 * Reads a file that an operator or a secret store may change while the instance runs.
 *
 * @throws Error if the file cannot be read, or if the path cannot show a change.
 */
export function readChangingFile(path: string): Buffer {
  // Opening a pipe would otherwise block this thread until the pipe has a writer.
  const descriptor = openSync(path, constants.O_RDONLY | constants.O_NONBLOCK);
  try {
    const stats = fstatSync(descriptor);
    if (stats.isDirectory()) throw new Error('it is a folder. Name a file in it');
    if (!stats.isFile())
      throw new Error('it is a pipe or a device, which cannot be read again. Name a regular file');
    // A mount of one file keeps that file after another has been renamed over it. An ordinary path then leads to the new one.
    if (stats.nlink === 0 && statSync(path).ino === stats.ino)
      throw new Error(
        'it has been replaced or deleted, but the path still leads to the old file. Mount its folder in place of the file, and restart',
      );
    return readFileSync(descriptor);
  } finally {
    closeSync(descriptor);
  }
}
