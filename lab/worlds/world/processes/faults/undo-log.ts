import {
  closeSync,
  existsSync,
  fstatSync,
  ftruncateSync,
  linkSync,
  mkdirSync,
  openSync,
  readdirSync,
  readSync,
  renameSync,
  rmSync,
  statSync,
  writeSync,
} from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import type { Disk, DiskFile } from '../../../../../src/platform/disk.ts';
import { appendFrame, readFrames } from '../recording/frames.ts';

/**
 * The information needed to undo one disk change in a simulated power loss. Files are identified by inode
 * number, because their names can change. The numbers of NTFS need all 64 bits.
 */
type Change =
  | {
      readonly kind: 'bytes';
      readonly file: bigint;
      readonly offset: number;
      readonly before: Uint8Array;
      readonly size: number;
    }
  /**
   * Undoes a create, rename or remove of `path`. `kept` is a hard link to the file that `path` named before,
   * or null if the path did not exist.
   */
  | { readonly kind: 'name'; readonly path: string; readonly kept: string | null };
/**
 * An undo log record for a completed sync. The changes to the file (by inode) or directory (by path) named by
 * `of` that precede record number `upTo` are durable, and are not undone.
 */
type Sync = { readonly kind: 'sync'; readonly of: bigint | string; readonly upTo: number };

const lines = (folder: string): string => join(folder, 'lines');

/**
 * Simulates power loss on a real disk, where merely killing a process loses nothing because the page cache
 * survives. An undo record is written before each change to the disk. After the process is killed,
 * `loseUnsynced` undoes every change that was not synced.
 *
 * LevelDB's writes bypass this log. Creating, renaming or removing a directory is never undone, and the files
 * in a renamed directory stay with it.
 */
export class UndoLog {
  readonly #folder: string;
  readonly #file: number;
  #lines = 0;

  constructor(folder: string) {
    mkdirSync(folder, { recursive: true });
    this.#folder = folder;
    // Append to the existing undo log, because an earlier process may have left unsynced changes that a later
    // power loss must undo.
    this.#file = openSync(lines(folder), 'a');
    for (const _ of readFrames(lines(folder))) this.#lines += 1;
  }

  wrap(disk: Disk): Disk {
    return {
      ...disk,
      open: async (path, options) => {
        const isNew = statSync(path, { throwIfNoEntry: false }) === undefined;
        const file = await disk.open(path, options);
        if (isNew) this.#add({ kind: 'name', path: resolve(path), kept: null });
        return this.#watch(file, path);
      },
      rename: (from, to) => {
        for (const path of [to, from]) this.#saveName(path);
        return disk.rename(from, to);
      },
      remove: (path) => {
        this.#saveName(path);
        return disk.remove(path);
      },
      syncDirectory: (directory) => this.#sync(resolve(directory), () => disk.syncDirectory(directory)),
    };
  }

  close(): void {
    closeSync(this.#file);
  }

  #watch(file: DiskFile, path: string): DiskFile {
    const descriptor = openSync(path, 'r');
    const { ino } = fstatSync(descriptor, { bigint: true });
    const saveBytes = (offset: number, length: number): void => {
      const { size } = fstatSync(descriptor);
      const before = Buffer.alloc(Math.max(0, Math.min(length, size - offset)));
      readSync(descriptor, before, 0, before.length, offset);
      this.#add({ kind: 'bytes', file: ino, offset, before, size });
    };
    return {
      size: () => file.size(),
      read: (offset, length) => file.read(offset, length),
      append: (data) => {
        saveBytes(fstatSync(descriptor).size, data.length);
        return file.append(data);
      },
      write: (offset, data) => {
        saveBytes(offset, data.length);
        return file.write(offset, data);
      },
      truncate: (length) => {
        saveBytes(length, Number.POSITIVE_INFINITY);
        return file.truncate(length);
      },
      sync: () => this.#sync(ino, () => file.sync()),
      close: () => {
        closeSync(descriptor);
        return file.close();
      },
    };
  }

  #saveName(path: string): void {
    const now = statSync(path, { throwIfNoEntry: false });
    if (now?.isDirectory() === true) return;
    const kept = now === undefined ? null : join(this.#folder, String(this.#lines));
    if (kept !== null) linkSync(path, kept);
    this.#add({ kind: 'name', path: resolve(path), kept });
  }

  async #sync(of: bigint | string, act: () => Promise<void>): Promise<void> {
    const upTo = this.#lines;
    await act();
    this.#add({ kind: 'sync', of, upTo });
  }

  #add(line: Change | Sync): void {
    appendFrame(this.#file, line);
    this.#lines += 1;
  }
}

/**
 * Simulates a power loss by undoing every unsynced change in `directory`. The process that wrote there must
 * have exited.
 */
export function loseUnsynced(directory: string, folder: string): void {
  // Do nothing if the file of undo records is missing, which means that nothing has been written since the
  // last simulated power loss.
  if (!existsSync(lines(folder))) return;
  const written = [...readFrames(lines(folder))] as (Change | Sync)[];
  const syncedUpTo = new Map<bigint | string, number>();
  for (const line of written) {
    // For each file or directory, keep the highest undo record number that a sync has made durable. Two syncs
    // of the same file can complete in either order.
    if (line.kind === 'sync') syncedUpTo.set(line.of, Math.max(line.upTo, syncedUpTo.get(line.of) ?? 0));
  }
  for (const [at, line] of [...written.entries()].reverse()) {
    if (line.kind === 'sync') continue;
    const target = line.kind === 'bytes' ? line.file : dirname(line.path);
    if (at >= (syncedUpTo.get(target) ?? 0)) undo(line, directory);
  }
  rmSync(folder, { recursive: true, force: true });
}

function undo(change: Change, directory: string): void {
  if (change.kind === 'name') {
    if (change.kept === null) rmSync(change.path, { force: true });
    else renameSync(change.kept, change.path);
    return;
  }
  const path = pathOf(change.file, directory);
  if (path === null) return;
  const file = openSync(path, 'r+');
  ftruncateSync(file, change.size);
  writeSync(file, change.before, 0, change.before.length, change.offset);
  closeSync(file);
}

/** Returns the path of the file with this inode number, or null if it has been unlinked. */
function pathOf(inode: bigint, directory: string): string | null {
  const paths = readdirSync(directory, { recursive: true, withFileTypes: true }).map((entry) =>
    join(entry.parentPath, entry.name),
  );
  return paths.find((path) => statSync(path, { bigint: true }).ino === inode) ?? null;
}
