import type { Disk, DiskFile } from '../../../../src/platform/disk.ts';
import { readOnlyFile } from '../../../worlds/world/simulated/disk/disk-file.ts';
import { normalizePath } from '../../../worlds/world/simulated/disk/file-tree.ts';
import { type DiskModel, modelError, type OpenFile } from './disk-model.ts';
import type { Process } from './process.ts';

/**
 * The number of zero bytes that the storage preallocates beyond the data it has written. The value is small
 * so that even short test workloads fill this area and have to extend it.
 */
const ZEROS_AHEAD_BYTES = 2048;

/**
 * Implements the `Disk` interface for one process on top of a disk model. Each change is applied to the model
 * immediately, and becomes durable when a sync completes.
 */
export function modelDisk(model: DiskModel, process: Process): Disk {
  const takesTime = model.onRecord !== null;
  return {
    zerosAheadBytes: ZEROS_AHEAD_BYTES,
    open: (given, options = {}) =>
      process.run(() => {
        const path = normalizePath(given);
        const exists = model.has(path);
        if (exists && options.exclusive === true) throw modelError('EEXIST', `open '${path}'`);
        const isNew = !exists && options.create === true;
        const file = openFile(model, process, { path, file: isNew ? model.create(path) : model.file(path) });
        return options.readOnly === true ? readOnlyFile(file, path) : file;
      }),
    list: (given) => process.run(() => [...model.folder(normalizePath(given)).names.keys()].sort()),
    makeDirectory: (given) => process.run(() => model.makeFolder(normalizePath(given))),
    rename: (from, to) => process.run(() => model.rename(normalizePath(from), normalizePath(to))),
    remove: (given) => process.run(() => model.remove(normalizePath(given))),
    removeDirectory: (given) => process.run(() => model.removeFolder(normalizePath(given))),
    syncDirectory: (given) => {
      // The sync completes later, but covers only the changes made before it was called.
      const upTo = model.lastChange;
      return process.sync(takesTime, () => model.syncFolder(normalizePath(given), upTo));
    },
    // The disk model never runs out of space.
    space: () =>
      process.run(() => ({
        freeBytes: Number.POSITIVE_INFINITY,
        totalBytes: Number.POSITIVE_INFINITY,
      })),
    lock: (given) =>
      process.run(() => {
        const path = normalizePath(given);
        model.folder(path);
        if (!process.lock(path)) throw modelError('ELOCKED', `lock '${path}'`);
        return { release: () => process.run(() => process.unlock(path)) };
      }),
  };
}

/** Returns a file handle. As in POSIX, the handle keeps working after the file is removed or renamed. */
function openFile(model: DiskModel, process: Process, target: OpenFile): DiskFile {
  const { file, path } = target;
  const takesTime = model.onRecord !== null;
  let isOpen = true;
  const answer = <T>(body: () => T): Promise<T> =>
    process.run(() => {
      if (!isOpen) throw modelError('EBADF', `use '${path}', which is closed`);
      return body();
    });
  return {
    size: () => answer(() => file.cached.length),
    read: (offset, length) => answer(() => Buffer.from(file.cached.subarray(offset, offset + length))),
    append: (data) => answer(() => model.write(target, file.cached.length, data)),
    write: (offset, data) => answer(() => model.write(target, offset, data)),
    truncate: (length) => answer(() => model.truncate(target, length)),
    sync: () => {
      const upTo = model.lastChange;
      return process.sync(takesTime, () => model.sync(target, upTo));
    },
    close: () =>
      answer(() => {
        isOpen = false;
      }),
  };
}
