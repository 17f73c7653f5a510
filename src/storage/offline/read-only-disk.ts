import type { Disk, DiskFile } from '../../platform/disk.ts';
import { codeOf } from '../../platform/thrown-value.ts';

/**
 * Wraps a disk so that nothing can be modified through it. A file that would be created reads as empty, which
 * lets the normal code for opening a storage's files be reused for reading them.
 */
export function readOnlyDisk(disk: Disk): Disk {
  return {
    async open(path, { create = false } = {}) {
      try {
        return readOnlyFile(path, await disk.open(path, { readOnly: true }));
      } catch (error) {
        if (!create || codeOf(error) !== 'ENOENT') throw error;
        return readOnlyFile(path, noFile);
      }
    },
    list: (directory) => disk.list(directory),
    makeDirectory: refuse,
    rename: refuse,
    remove: refuse,
    removeDirectory: refuse,
    syncDirectory: async () => {},
    space: (directory) => disk.space(directory),
    lock: (directory) => disk.lock(directory, { unchanged: true }),
  };
}

function readOnlyFile(path: string, file: Pick<DiskFile, 'size' | 'read' | 'close'>): DiskFile {
  return {
    size: () => file.size(),
    read: (offset, length) => file.read(offset, length),
    append: () => refuse(path),
    write: () => refuse(path),
    truncate: () => refuse(path),
    sync: async () => {},
    close: () => file.close(),
  };
}

const noFile = {
  size: async (): Promise<number> => 0,
  read: async (): Promise<Uint8Array> => new Uint8Array(0),
  close: async (): Promise<void> => {},
};

async function refuse(path: string): Promise<never> {
  throw new Error(`${path} cannot be modified: the disk is read-only`);
}
