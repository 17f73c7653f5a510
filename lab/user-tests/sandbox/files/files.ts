import fs from 'node:fs';
import { basename, dirname } from 'node:path/posix';
import { deviceError } from '../../../worlds/world/simulated/disk/device.ts';
import { FileContent } from '../../../worlds/world/simulated/disk/file-content.ts';
import type { FileTree, Folder } from '../../../worlds/world/simulated/disk/file-tree.ts';
import type { WriteBack } from './write-back.ts';

/** The folder at which each process sees the disk of its own machine. */
export const DIRECTORY = '/simulated-disk';
/** Real descriptors stay far below this. */
export const FIRST_DESCRIPTOR = 1_000_000;

const { O_RDONLY, O_WRONLY, O_RDWR, O_CREAT, O_EXCL, O_TRUNC, O_APPEND, O_SYNC, S_IFDIR, S_IFREG } =
  fs.constants;
const FLAGS: Readonly<Record<string, number>> = {
  w: O_WRONLY | O_CREAT | O_TRUNC,
  a: O_WRONLY | O_CREAT | O_APPEND,
  x: O_EXCL,
  s: O_SYNC,
};

type Node = FileContent | Folder;
type Place = number | bigint | null | undefined;

interface Range {
  readonly offset?: number;
  readonly length?: number | undefined;
  readonly position?: Place;
}

interface OpenFile {
  readonly node: Node;
  readonly flags: number;
  position: number;
}

export interface Options {
  readonly encoding?: BufferEncoding | undefined;
  readonly flag?: string | number;
  readonly flush?: boolean;
  readonly recursive?: boolean;
  readonly force?: boolean;
  readonly withFileTypes?: boolean;
  readonly throwIfNoEntry?: boolean;
}

export const optionsOf = (given: unknown): Options =>
  typeof given === 'string' ? { encoding: given as BufferEncoding } : Object(given ?? {});

/** The files of one process. Each method does at once what the function of `node:fs` with its name does. Paths are normalized. */
export class Files {
  readonly #tree: FileTree;
  readonly #writeBack: WriteBack;
  readonly #open = new Map<number, OpenFile>();
  #lastDescriptor = FIRST_DESCRIPTOR;

  constructor(tree: FileTree, writeBack: WriteBack) {
    this.#tree = tree;
    this.#writeBack = writeBack;
    if (tree.has(DIRECTORY)) return;
    tree.makeFolder(DIRECTORY);
    tree.sync(tree.folder('/'), tree.lastChange);
  }

  open(path: string, given?: string | number | null): number {
    const flags = typeof given === 'number' ? given : parseFlags(given ?? 'r');
    const isNew = flags & O_CREAT && (flags & O_EXCL || !this.#tree.has(path));
    const node = isNew
      ? this.#tree.create(path)
      : flags & (O_WRONLY | O_RDWR)
        ? this.#tree.file(path)
        : this.#find(path);
    this.#open.set(++this.#lastDescriptor, { node, flags, position: 0 });
    if (flags & O_TRUNC && !isNew) this.ftruncate(this.#lastDescriptor);
    return this.#lastDescriptor;
  }

  close(fd: number): void {
    this.#get(fd);
    this.#open.delete(fd);
  }

  read(fd: number, into: NodeJS.ArrayBufferView, ...rest: unknown[]): number {
    const [file, bytes] = [this.#get(fd), bytesOf(into)];
    const { offset, length, position } = rangeOf(bytes, rest);
    const found = this.#contentOf(file, O_WRONLY).read(position ?? file.position, length);
    bytes.set(found, offset);
    if (position === null) file.position += found.length;
    return found.length;
  }

  write(fd: number, data: NodeJS.ArrayBufferView | string, ...rest: unknown[]): number {
    if (typeof data === 'string')
      return this.write(fd, Buffer.from(data, rest[1] as BufferEncoding), { position: rest[0] });
    const [file, bytes] = [this.#get(fd), bytesOf(data)];
    const { offset, length, position } = rangeOf(bytes, rest);
    const content = this.#contentOf(file, O_RDONLY);
    const at = file.flags & O_APPEND ? content.size : (position ?? file.position);
    content.write(at, bytes.slice(offset, offset + length));
    if (position === null) file.position = at + length;
    if (file.flags & O_SYNC) this.fsync(fd);
    else this.#writeBack.noteData(content);
    return length;
  }

  writev(fd: number, parts: readonly NodeJS.ArrayBufferView[], position?: Place): number {
    return this.write(fd, Buffer.concat(parts.map(bytesOf)), { position });
  }

  ftruncate(fd: number, length = 0): void {
    const content = this.#contentOf(this.#get(fd), O_RDONLY);
    content.truncate(length);
    this.#writeBack.noteData(content);
  }

  fsync(fd: number): void {
    const { node } = this.#get(fd);
    if (node instanceof FileContent) node.sync(node.lastChange);
    else this.#tree.sync(node, this.#tree.lastChange);
  }

  fdatasync(fd: number): void {
    this.fsync(fd);
  }

  truncate(path: string, length?: number): void {
    this.#withFile(path, 'r+', (fd) => this.ftruncate(fd, length));
  }

  readFile(file: string | number, options?: unknown): Buffer | string {
    const { flag = 'r', encoding } = optionsOf(options);
    return this.#withFile(file, flag, (fd) => {
      const all = Buffer.alloc(this.#get(fd).node.size);
      const bytes = all.subarray(0, this.read(fd, all));
      return encoding ? bytes.toString(encoding) : bytes;
    });
  }

  writeFile(file: string | number, data: NodeJS.ArrayBufferView | string, options?: unknown): void {
    const { flag = 'w', encoding, flush } = optionsOf(options);
    const bytes = typeof data === 'string' ? Buffer.from(data, encoding) : bytesOf(data);
    this.#withFile(file, flag, (fd) => {
      this.write(fd, bytes);
      if (flush) this.fsync(fd);
    });
  }

  appendFile(file: string | number, data: NodeJS.ArrayBufferView | string, options?: unknown): void {
    this.writeFile(file, data, { flag: 'a', ...optionsOf(options) });
  }

  copyFile(from: string, to: string, mode = 0): void {
    this.writeFile(to, this.readFile(from), { flag: mode & fs.constants.COPYFILE_EXCL ? 'wx' : 'w' });
  }

  rename(from: string, to: string): void {
    this.#tree.rename(from, to);
  }

  unlink(path: string): void {
    this.#tree.remove(path);
  }

  rmdir(path: string): void {
    this.#tree.removeFolder(path);
  }

  rm(path: string, options?: unknown): void {
    const { force, recursive } = optionsOf(options);
    if (force && !this.exists(path)) return;
    if (!recursive || this.#find(path) instanceof FileContent) this.unlink(path);
    else {
      for (const name of this.#tree.list(path)) this.rm(`${path}/${name}`, options);
      this.rmdir(path);
    }
  }

  /** With `recursive`, it returns the first folder that it has made. */
  mkdir(path: string, options?: unknown): string | undefined {
    const { recursive } = optionsOf(options);
    const first = recursive && !this.exists(dirname(path)) ? this.mkdir(dirname(path), options) : path;
    if (this.#tree.has(path)) {
      if (recursive && !(this.#find(path) instanceof FileContent)) return undefined;
      throw deviceError('EEXIST', `mkdir '${path}'`);
    }
    this.#tree.makeFolder(path);
    return recursive ? first : undefined;
  }

  readdir(path: string, options?: unknown): (string | fs.Dirent)[] {
    const { recursive, withFileTypes } = optionsOf(options);
    const paths = this.#tree.list(path).map((name) => `${path}/${name}`);
    const isFile = (one: string): boolean => this.#find(one) instanceof FileContent;
    for (const one of recursive ? paths : [])
      if (!isFile(one)) paths.push(...this.#tree.list(one).map((name) => `${one}/${name}`));
    // These are libuv's types of a file and of a folder.
    return paths.map((one) =>
      withFileTypes
        ? Reflect.construct(fs.Dirent, [basename(one), isFile(one) ? 1 : 2, dirname(one)])
        : one.slice(path.length + 1),
    );
  }

  stat(path: string, options?: unknown): fs.Stats | undefined {
    return optionsOf(options).throwIfNoEntry === false && !this.exists(path)
      ? undefined
      : statsOf(this.#find(path));
  }

  lstat(path: string, options?: unknown): fs.Stats | undefined {
    return this.stat(path, options);
  }

  fstat(fd: number): fs.Stats {
    return statsOf(this.#get(fd).node);
  }

  access(path: string): void {
    this.#find(path);
  }

  /** The disk keeps no permissions. */
  chmod(path: string): void {
    this.#find(path);
  }

  fchmod(fd: number): void {
    this.#get(fd);
  }

  /** The disk has no links. */
  realpath(path: string): string {
    this.#find(path);
    return path;
  }

  exists(path: string): boolean {
    if (path === '/') return true;
    const parent = dirname(path);
    const isInFolder =
      parent === '/' || (this.exists(parent) && !(this.#find(parent) instanceof FileContent));
    return isInFolder && this.#tree.has(path);
  }

  #withFile<Result>(file: string | number, flags: string | number, use: (fd: number) => Result): Result {
    if (typeof file === 'number') return use(file);
    const fd = this.open(file, flags);
    try {
      return use(fd);
    } finally {
      this.close(fd);
    }
  }

  #find(path: string): Node {
    const node = this.#tree.has(path)
      ? this.#tree.folder(dirname(path)).names.get(basename(path))
      : undefined;
    if (node === undefined) throw deviceError('ENOENT', `open '${path}'`);
    return node;
  }

  #get(fd: number): OpenFile {
    const file = this.#open.get(fd);
    if (file === undefined) throw deviceError('EBADF', `descriptor ${fd}`);
    return file;
  }

  /** @param wrongMode - The mode of access in which the operation is not allowed. */
  #contentOf({ node, flags }: OpenFile, wrongMode: number): FileContent {
    if (!(node instanceof FileContent)) throw deviceError('EISDIR', 'read');
    if ((flags & (O_WRONLY | O_RDWR)) === wrongMode)
      throw deviceError('EBADF', wrongMode === O_RDONLY ? 'write' : 'read');
    return node;
  }
}

function parseFlags(text: string): number {
  const flags = [...text].reduce((all, letter) => all | (FLAGS[letter] ?? 0), O_RDONLY);
  return text.includes('+') ? (flags & ~O_WRONLY) | O_RDWR : flags;
}

function bytesOf(view: NodeJS.ArrayBufferView): Uint8Array {
  if (ArrayBuffer.isView(view)) return new Uint8Array(view.buffer, view.byteOffset, view.byteLength);
  const message = 'On the simulated disk, the data must be a string, a Buffer, a typed array or a DataView';
  throw Object.assign(new TypeError(message), { code: 'ERR_INVALID_ARG_TYPE' });
}

/** A position of null stands for that of the file. */
function rangeOf(
  bytes: Uint8Array,
  [first, ...rest]: unknown[],
): { offset: number; length: number; position: number | null } {
  const given = (
    typeof first === 'object' && first !== null
      ? first
      : { offset: first, length: rest[0], position: rest[1] }
  ) as Range;
  const offset = given.offset ?? 0;
  const position = Number(given.position ?? -1);
  return { offset, length: given.length ?? bytes.length - offset, position: position >= 0 ? position : null };
}

function statsOf(node: Node): fs.Stats {
  const mode = node instanceof FileContent ? S_IFREG | 0o644 : S_IFDIR | 0o755;
  const times = { atimeMs: 0, mtimeMs: 0, ctimeMs: 0, birthtimeMs: 0 };
  return Object.assign(Object.create(fs.Stats.prototype), {
    mode,
    size: node.size,
    nlink: 1,
    blksize: 4096,
    ...times,
  });
}
