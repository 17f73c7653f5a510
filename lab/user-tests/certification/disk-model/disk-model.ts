import { deviceError } from '../../../worlds/world/simulated/disk/device.ts';
import type { DatabaseImage, Image } from './image.ts';
import type { JournalRecord } from './journal.ts';
import { ModelFile } from './model-file.ts';
import { RecordedDatabase } from './recorded-database.ts';

export type ModelNode = ModelFile | ModelFolder;

export class ModelFolder {
  /**
   * The entries of this simulated folder as programs see them, including changes that have not been synced.
   */
  readonly names = new Map<string, ModelNode>();
  /**
   * The entries of this simulated folder that have been synced, and are therefore certain to survive a power
   * loss.
   */
  readonly durable = new Map<string, ModelNode>();
}

/**
 * A directory change (create, remove or rename) that has not been synced yet. It is atomic, even across a
 * crash.
 */
export interface NameChange {
  readonly number: number;
  readonly record: JournalRecord;
  /**
   * The directory entries that this create, remove or rename updates. A rename updates two: the destination,
   * then the source. Syncing the folder of the first entry makes all of them durable.
   */
  readonly steps: readonly NameStep[];
}

export interface NameStep {
  readonly folder: ModelFolder;
  readonly name: string;
  /**
   * The file or folder that the directory entry refers to after the update, or null if the update removes the
   * entry.
   */
  readonly node: ModelNode | null;
}

/** A file, and the path at which a process opened it. */
export interface OpenFile {
  readonly file: ModelFile;
  readonly path: string;
}

/**
 * A model of one machine's files, folders and databases. It tracks the state that programs see, the state
 * that is durable, and all unsynced changes between the two. It provides exactly the guarantees of the `Disk`
 * interface, and no more.
 */
export class DiskModel {
  readonly root = new ModelFolder();
  readonly databases = new Map<string, RecordedDatabase>();
  unsyncedNames: NameChange[] = [];
  readonly unsyncedFiles = new Set<ModelFile>();
  /**
   * Called for each operation that modifies or syncs the simulated disk, immediately after the operation
   * takes effect.
   */
  onRecord: ((record: JournalRecord) => void) | null = null;
  #lastChange = 0;

  constructor(image: Image) {
    for (const path of image.folders) this.#restore(path, new ModelFolder());
    for (const [path, bytes] of image.files) this.#restore(path, new ModelFile(path, bytes));
    for (const [path, database] of image.databases) this.databases.set(path, new RecordedDatabase(database));
  }

  /**
   * The sequence number of the latest change to any file or folder. A sync reads this number when it is
   * called, and makes only the changes up to that number durable.
   */
  get lastChange(): number {
    return this.#lastChange;
  }

  /**
   * Returns the file at `path`.
   *
   * @throws An error with the code ENOENT, ENOTDIR or EISDIR.
   */
  file(path: string): ModelFile {
    const node = this.#find(path);
    if (node instanceof ModelFolder) throw modelError('EISDIR', `open '${path}'`);
    return node;
  }

  /**
   * Returns the folder at `path`.
   *
   * @throws An error with the code ENOENT or ENOTDIR.
   */
  folder(path: string): ModelFolder {
    const node = this.#find(path);
    if (node instanceof ModelFile) throw modelError('ENOTDIR', `open '${path}'`);
    return node;
  }

  has(path: string): boolean {
    const { folder, name } = this.#locate(path);
    return folder.names.has(name);
  }

  create(path: string): ModelFile {
    const file = new ModelFile(path, new Uint8Array());
    this.#changeNames({ kind: 'create', path }, [{ ...this.#locate(path), node: file }]);
    return file;
  }

  /** Missing parents become durable at once, as on the real `Disk`. So a storage may be certified at any depth. */
  makeFolder(path: string): void {
    const names = segments(path);
    let made = '';
    for (const [at, name] of names.entries()) {
      const parent = made || '/';
      made += `/${name}`;
      const location = this.#locate(made);
      const node = location.folder.names.get(name);
      if (node instanceof ModelFile) throw modelError('ENOTDIR', `mkdir '${path}'`);
      if (node !== undefined) continue;
      this.#changeNames({ kind: 'make folder', path: made }, [{ ...location, node: new ModelFolder() }]);
      if (at < names.length - 1) this.syncFolder(parent, this.lastChange);
    }
  }

  rename(from: string, to: string): void {
    const node = this.#find(from);
    const [source, target] = [this.#locate(from), this.#locate(to)];
    const what = `rename '${from}' -> '${to}'`;
    const replaced = target.folder.names.get(target.name);
    if (node === replaced) return;
    if (node instanceof ModelFolder) {
      if (`${to}/`.startsWith(`${from}/`)) throw modelError('EINVAL', what);
      if (replaced instanceof ModelFile) throw modelError('ENOTDIR', what);
      if (replaced !== undefined && replaced.names.size > 0) throw modelError('ENOTEMPTY', what);
    } else if (replaced instanceof ModelFolder) throw modelError('EISDIR', what);
    this.#changeNames({ kind: 'rename', path: from, to }, [
      { ...target, node },
      { ...source, node: null },
    ]);
    for (const [path, database] of [...this.databases]) {
      if (path !== from && !path.startsWith(`${from}/`)) continue;
      this.databases.delete(path);
      this.databases.set(`${to}${path.slice(from.length)}`, database);
    }
  }

  remove(path: string): void {
    this.file(path);
    this.#changeNames({ kind: 'remove', path }, [{ ...this.#locate(path), node: null }]);
  }

  removeFolder(path: string): void {
    if (this.folder(path).names.size > 0) throw modelError('ENOTEMPTY', `rmdir '${path}'`);
    this.#changeNames({ kind: 'remove folder', path }, [{ ...this.#locate(path), node: null }]);
  }

  write({ file, path }: OpenFile, offset: number, data: Uint8Array): void {
    file.change({ number: this.#next(), kind: 'write', offset, data: Buffer.from(data) });
    this.unsyncedFiles.add(file);
    this.onRecord?.({ kind: 'write', path, offset, length: data.length });
  }

  truncate({ file, path }: OpenFile, length: number): void {
    file.change({ number: this.#next(), kind: 'resize', length });
    this.unsyncedFiles.add(file);
    this.onRecord?.({ kind: 'truncate', path });
  }

  sync({ file, path }: OpenFile, upTo: number): void {
    file.sync(upTo);
    if (file.unsynced.length === 0) this.unsyncedFiles.delete(file);
    this.onRecord?.({ kind: 'sync', path });
  }

  /**
   * Makes the creates, removes and renames in a folder durable, up to the change with sequence number `upTo`.
   * A rename between folders becomes durable when the destination folder is synced.
   */
  syncFolder(path: string, upTo: number): void {
    const folder = this.folder(path);
    const isCovered = ({ number, steps }: NameChange): boolean =>
      number <= upTo && steps[0]?.folder === folder;
    for (const { steps } of this.unsyncedNames.filter(isCovered)) apply(steps, 'durable');
    this.unsyncedNames = this.unsyncedNames.filter((change) => !isCovered(change));
    this.onRecord?.({ kind: 'sync folder', path });
  }

  writtenToDatabase(path: string, write: { readonly changes: number; readonly synced: boolean }): void {
    this.onRecord?.({ kind: 'database write', path, ...write });
  }

  /** Returns the disk as programs see it, including unsynced changes. */
  image(): Image {
    return imageOf({
      folder: this.root,
      namesOf: ({ names }) => names,
      bytesOf: ({ cached }) => cached,
      databases: [...this.databases].map(([path, database]) => [path, database.image()]),
    });
  }

  /**
   * Returns a copy of the disk's content that includes only synced data, which is certain to survive a power
   * loss.
   */
  durableImage(): Image {
    return imageOf({
      folder: this.root,
      namesOf: ({ durable }) => durable,
      bytesOf: ({ durable }) => durable,
      databases: [...this.databases].map(([path, database]) => [path, database.image(0)]),
    });
  }

  #restore(path: string, node: ModelNode): void {
    const { folder, name } = this.#locate(path);
    folder.names.set(name, node);
    folder.durable.set(name, node);
  }

  #changeNames(record: JournalRecord, steps: readonly NameStep[]): void {
    apply(steps, 'names');
    this.unsyncedNames.push({ number: this.#next(), record, steps });
    this.onRecord?.(record);
  }

  #next(): number {
    this.#lastChange += 1;
    return this.#lastChange;
  }

  #find(path: string): ModelNode {
    let node: ModelNode = this.root;
    for (const name of segments(path)) {
      if (node instanceof ModelFile) throw modelError('ENOTDIR', `open '${path}'`);
      const next: ModelNode | undefined = node.names.get(name);
      if (next === undefined) throw modelError('ENOENT', `open '${path}'`);
      node = next;
    }
    return node;
  }

  #locate(path: string): { readonly folder: ModelFolder; readonly name: string } {
    const slash = path.lastIndexOf('/');
    return { folder: this.folder(path.slice(0, slash)), name: path.slice(slash + 1) };
  }
}

/**
 * Builds a disk image (a copy of the disk's content) from everything reachable from a folder. The caller's
 * functions choose which version, synced or not, of each folder's entries and each file's bytes to use.
 */
export function imageOf(view: {
  readonly folder: ModelFolder;
  readonly namesOf: (folder: ModelFolder) => ReadonlyMap<string, ModelNode>;
  readonly bytesOf: (file: ModelFile) => Uint8Array;
  readonly databases: Iterable<readonly [string, DatabaseImage]>;
}): Image {
  const folders: string[] = [];
  const files = new Map<string, Uint8Array>();
  const walk = (folder: ModelFolder, at: string): void => {
    // Sort by name, so that equal disks give equal images. A Map's order depends on when its entries were
    // added, which a disk does not record.
    for (const [name, node] of [...view.namesOf(folder)].sort(([a], [b]) => (a < b ? -1 : 1))) {
      const path = `${at}/${name}`;
      if (node instanceof ModelFile) files.set(path, view.bytesOf(node));
      else {
        folders.push(path);
        walk(node, path);
      }
    }
  };
  walk(view.folder, '');
  // A simulated database is stored in a folder, so leave it out of this copy of the disk if that folder is
  // missing.
  const databases = new Map([...view.databases].filter(([path]) => folders.includes(path)));
  return { folders, files, databases };
}

function apply(steps: readonly NameStep[], view: 'names' | 'durable'): void {
  for (const { folder, name, node } of steps) {
    if (node === null) folder[view].delete(name);
    else folder[view].set(name, node);
  }
}

function segments(path: string): string[] {
  return path.split('/').filter((name) => name !== '');
}

/**
 * Creates a file system error without a stack trace. Every open of a storage probes for files that do not
 * exist, and capturing the stacks would cost more than all the other work.
 */
export function modelError(code: string, what: string): NodeJS.ErrnoException {
  const { stackTraceLimit } = Error;
  Error.stackTraceLimit = 0;
  try {
    return deviceError(code, what);
  } finally {
    Error.stackTraceLimit = stackTraceLimit;
  }
}
