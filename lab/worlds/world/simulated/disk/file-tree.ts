import type { SimulatedRandom } from '../engine/random.ts';
import { deviceError } from './device.ts';
import { sampleFates } from './fate.ts';
import { FileContent } from './file-content.ts';

/**
 * The directory tree of a simulated disk, without the file contents. Programs see every change immediately,
 * but a change becomes durable only when its directory is synced.
 */
export class FileTree {
  #root = new Folder();
  #unsynced: NameChange[] = [];
  #lastNumber = 0;

  /**
   * Returns the file at this path.
   *
   * @throws ENOENT, ENOTDIR, EISDIR.
   */
  file(path: string): FileContent {
    const node = this.#find(path);
    if (node instanceof Folder) throw deviceError('EISDIR', `open '${path}'`);
    return node;
  }

  folder(path: string): Folder {
    const node = this.#find(path);
    if (!(node instanceof Folder)) throw deviceError('ENOTDIR', `open '${path}'`);
    return node;
  }

  has(path: string): boolean {
    const { folder, name } = this.#parentAndName(path);
    return name === '' || folder.names.has(name);
  }

  /**
   * Creates an empty file.
   *
   * @throws EEXIST if the path exists.
   */
  create(path: string): FileContent {
    const { folder, name } = this.#parentAndName(path);
    if (name === '' || folder.names.has(name)) throw deviceError('EEXIST', `open '${path}'`);
    const content = new FileContent();
    this.#change([{ folder, name, node: content }]);
    return content;
  }

  /** Returns the names in a directory, sorted by code unit. */
  list(path: string): string[] {
    return [...this.folder(path).names.keys()].sort();
  }

  /**
   * Creates a directory and any missing parents.
   *
   * @throws ENOTDIR if a path component is a file.
   */
  makeFolder(path: string): void {
    let folder = this.#root;
    for (const name of segments(path)) {
      const node = folder.names.get(name);
      if (node instanceof FileContent) throw deviceError('ENOTDIR', `mkdir '${path}'`);
      const next = node ?? new Folder();
      if (node === undefined) this.#change([{ folder, name, node: next }]);
      folder = next;
    }
  }

  /**
   * Renames a file or directory atomically, even across a crash.
   *
   * @throws ENOENT, EISDIR, ENOTDIR, ENOTEMPTY, EINVAL.
   */
  rename(from: string, to: string): void {
    const source = this.#parentAndName(from);
    const node = this.#find(from);
    const target = this.#parentAndName(to);
    const what = `rename '${from}' -> '${to}'`;
    if (target.name === '') throw deviceError('EISDIR', what);
    const replaced = target.folder.names.get(target.name);
    if (node instanceof Folder) {
      if (`${to}/`.startsWith(`${from}/`) && to !== from) throw deviceError('EINVAL', what);
      if (replaced instanceof FileContent) throw deviceError('ENOTDIR', what);
      if (replaced !== undefined && replaced !== node && replaced.names.size > 0) {
        throw deviceError('ENOTEMPTY', what);
      }
    } else if (replaced instanceof Folder) throw deviceError('EISDIR', what);
    if (source.folder === target.folder && source.name === target.name) return;
    this.#change([
      { folder: target.folder, name: target.name, node },
      { folder: source.folder, name: source.name, node: null },
    ]);
  }

  remove(path: string): void {
    this.file(path);
    const { folder, name } = this.#parentAndName(path);
    this.#change([{ folder, name, node: null }]);
  }

  /** Removes a file without a trace, as a damaged file system does. */
  removeDurably(path: string): void {
    const { folder, name } = this.#parentAndName(path);
    folder.names.delete(name);
    folder.durable.delete(name);
  }

  /**
   * Removes an empty directory.
   *
   * @throws ENOENT, ENOTDIR, ENOTEMPTY, or EBUSY for the root.
   */
  removeFolder(path: string): void {
    const { folder, name } = this.#parentAndName(path);
    const target = this.folder(path);
    if (name === '') throw deviceError('EBUSY', `rmdir '${path}'`);
    if (target.names.size > 0) throw deviceError('ENOTEMPTY', `rmdir '${path}'`);
    this.#change([{ folder, name, node: null }]);
  }

  /**
   * The sequence number of the latest create, rename or remove. A directory sync reads this number when it is
   * called, and makes that directory's changes up to that number durable.
   */
  get lastChange(): number {
    return this.#lastNumber;
  }

  /**
   * Makes a directory's changes durable. A rename between directories becomes durable when the target
   * directory is synced.
   */
  sync(folder: Folder, upToChange: number): void {
    const left: NameChange[] = [];
    for (const change of this.#unsynced) {
      if (change.number > upToChange || change.folder !== folder) {
        left.push(change);
        continue;
      }
      applySteps(change, 'durable');
      // An earlier change that becomes durable later must not overwrite the entries of this one.
      for (const earlier of left)
        earlier.steps = earlier.steps.filter(
          (old) => !change.steps.some((step) => step.folder === old.folder && step.name === old.name),
        );
    }
    this.#unsynced = left;
  }

  /** Removes everything, leaving an empty disk. */
  clear(): void {
    this.#root = new Folder();
    this.#unsynced = [];
  }

  /**
   * Returns a copy of the tree as programs see it now. Each directory is listed before its subdirectories.
   *
   * @param read - Returns the bytes of a file's copy.
   */
  copy(read = (file: FileContent): Uint8Array => file.read(0, file.size)): TreeCopy {
    const folders: string[] = [];
    const files: [string, Uint8Array][] = [];
    const walk = (folder: Folder, path: string): void => {
      for (const name of [...folder.names.keys()].sort()) {
        const node = folder.names.get(name);
        if (node instanceof Folder) {
          folders.push(`${path}/${name}`);
          walk(node, `${path}/${name}`);
        } else if (node !== undefined) files.push([`${path}/${name}`, read(node)]);
      }
    };
    walk(this.#root, '');
    return { folders, files };
  }

  /** Replaces the entire tree with the given copy, durably. */
  replace({ folders, files }: TreeCopy): void {
    this.clear();
    for (const path of folders) this.makeFolder(path);
    for (const [path, bytes] of files) {
      const content = this.create(path);
      content.write(0, bytes.slice());
      content.sync(content.lastChange);
    }
    for (const change of this.#unsynced) applySteps(change, 'durable');
    this.#unsynced = [];
  }

  /**
   * Returns the files whose directory entries are durable, and so would survive a power loss, sorted by path.
   */
  durableFiles(): [path: string, content: FileContent][] {
    const files: [string, FileContent][] = [];
    const walk = (folder: Folder, path: string): void => {
      for (const name of [...folder.durable.keys()].sort()) {
        const node = folder.durable.get(name);
        if (node === undefined || folder.names.get(name) !== node) continue;
        if (node instanceof Folder) walk(node, `${path}/${name}`);
        else files.push([`${path}/${name}`, node]);
      }
    };
    walk(this.#root, '');
    return files;
  }

  /** The total size of all files, in bytes. */
  get size(): number {
    return this.#root.size;
  }

  /**
   * Simulates a power loss: each unsynced directory change is kept or undone, and so are each file's unsynced
   * writes.
   *
   * A file system commits its journal before it reuses the blocks of a deleted file. So if the deleted files no longer
   * fit into `freeBytes`, all directory changes are kept. Otherwise the files would exceed the size of their disk.
   */
  losePower(random: SimulatedRandom, freeBytes: number): void {
    const fates = sampleFates(this.#unsynced.length, random);
    const isCommitted = Number.isFinite(freeBytes) && this.#deletedBytes > freeBytes;
    this.#unsynced.forEach((change, i) => {
      if (isCommitted || fates[i] === 'kept') applySteps(change, 'durable');
    });
    this.#unsynced = [];
    this.#root.losePower(random);
  }

  /** The size of the deleted or replaced files that a power loss could bring back. */
  get #deletedBytes(): number {
    const created = this.#unsynced.flatMap(({ steps }) => steps.map(({ node }) => node));
    const files = new Set([
      ...this.#root.files('durable'),
      ...created.filter((node) => node instanceof FileContent),
    ]);
    for (const file of this.#root.files('names')) files.delete(file);
    return [...files].reduce((sum, { size }) => sum + size, 0);
  }

  #change(steps: readonly NameStep[]): void {
    this.#lastNumber += 1;
    const change = { number: this.#lastNumber, folder: steps[0]?.folder, steps };
    applySteps(change, 'names');
    this.#unsynced.push(change);
  }

  #find(path: string): FileContent | Folder {
    let node: FileContent | Folder = this.#root;
    for (const name of segments(path)) {
      if (!(node instanceof Folder)) throw deviceError('ENOTDIR', `open '${path}'`);
      const next: FileContent | Folder | undefined = node.names.get(name);
      if (next === undefined) throw deviceError('ENOENT', `open '${path}'`);
      node = next;
    }
    return node;
  }

  #parentAndName(path: string): { folder: Folder; name: string } {
    const names = segments(path);
    const name = names.pop() ?? '';
    return { folder: this.folder(`/${names.join('/')}`), name };
  }
}

export class Folder {
  /** The directory's entries as programs see them. */
  readonly names = new Map<string, FileContent | Folder>();
  /** The directory's entries that are durable on the device. */
  readonly durable = new Map<string, FileContent | Folder>();

  /** The total size of the files under this directory, as programs see them. */
  get size(): number {
    let bytes = 0;
    for (const node of this.names.values()) bytes += node.size;
    return bytes;
  }

  /** Returns the files under this directory, in one of its two views. */
  files(view: 'names' | 'durable'): FileContent[] {
    return [...this[view].values()].flatMap((node) => (node instanceof Folder ? node.files(view) : node));
  }

  losePower(random: SimulatedRandom): void {
    this.names.clear();
    // Sort the names, because a Map's insertion order reflects history that a real disk does not keep.
    for (const name of [...this.durable.keys()].sort()) {
      const node = this.durable.get(name);
      if (node === undefined) continue;
      this.names.set(name, node);
      node.losePower(random);
    }
  }
}

/** A point-in-time copy of a disk's directories and files. */
export interface TreeCopy {
  readonly folders: readonly string[];
  readonly files: readonly (readonly [path: string, bytes: Uint8Array])[];
}

interface NameChange {
  readonly number: number;
  /** The directory whose sync makes the change durable. It holds the first entry that the change sets. */
  readonly folder: Folder | undefined;
  /** The directory entries that one create, rename or remove sets or deletes; a rename affects more than one. */
  steps: readonly NameStep[];
}

interface NameStep {
  readonly folder: Folder;
  readonly name: string;
  /** The file or directory that the directory entry now refers to, or null to remove the entry. */
  readonly node: FileContent | Folder | null;
}

function applySteps(change: NameChange, view: 'names' | 'durable'): void {
  for (const { folder, name, node } of change.steps) {
    if (node === null) folder[view].delete(name);
    else folder[view].set(name, node);
  }
}

/** Returns the canonical absolute form of a path. Relative paths start at the root. */
export function normalizePath(path: string): string {
  return NORMAL.test(path) ? path : `/${segments(path).join('/')}`;
}

/**
 * Matches paths that need no normalization, as is true of nearly all: absolute, with single slashes, and with
 * no component that starts with a dot.
 */
const NORMAL = /^(?:\/[^/.][^/]*)+$/;

function segments(path: string): string[] {
  const names: string[] = [];
  for (const name of path.split('/')) {
    if (name === '..') names.pop();
    else if (name !== '' && name !== '.') names.push(name);
  }
  return names;
}
