import { type Disk, nullWhenMissing } from '../../platform/disk.ts';
import { sizes } from '../../platform/sizes.ts';
import { codeOf } from '../../platform/thrown-value.ts';
import { retryOnIoError } from '../disk/backends/unreadable.ts';

/** Kontiki writes this file into its directories, where it outlasts `rm -r data/*`. */
export const IGNORE_FILE = '.gitignore';

/** Returns the names that keep a folder from counting as empty. */
export function contentsAmong(names: readonly string[]): string[] {
  return names.filter((name) => name !== IGNORE_FILE);
}

/**
 * Lists the names in a folder, or returns null if it does not exist.
 *
 * @throws ENOTDIR if the path is a file.
 */
export async function namesIn(disk: Disk, folder: string): Promise<string[] | null> {
  try {
    return await disk.list(folder);
  } catch (error) {
    if (codeOf(error) === 'ENOENT') return null;
    throw error;
  }
}

/** Thrown when a file to be copied cannot be read, even after retries. */
export class UnreadableFile extends Error {
  readonly code = codeOf(this.cause);

  constructor(path: string, cause: Error) {
    super(`${path} cannot be read: ${cause.message}`, { cause });
  }
}

/**
 * Copies a folder recursively. The tree is listed before anything is written, so the target may lie inside
 * the source. Source files are opened read-only. Nothing is synced, because the result is only a working
 * copy.
 *
 * @param options - `exclude` matches the top-level names to skip.
 * @throws UnreadableFile if a source file cannot be read, and any error of the target disk.
 */
export async function copyFolder(
  disk: Disk,
  paths: { readonly from: string; readonly to: string },
  options: { readonly exclude?: RegExp; readonly signal?: AbortSignal | undefined } = {},
): Promise<void> {
  const { from, to } = paths;
  const { folders, files } = await treeOf(disk, from, options.exclude);
  for (const path of ['', ...folders]) await disk.makeDirectory(`${to}${path}`);
  for (const path of files)
    await copyFile(disk, { from: `${from}${path}`, to: `${to}${path}` }, options.signal);
}

interface Tree {
  /**
   * The paths of all subfolders relative to the root of the tree, each with a leading slash and listed after
   * its parent.
   */
  readonly folders: string[];
  readonly files: string[];
}

/** Lists a folder recursively. `exclude` matches the top-level names to skip. */
export async function treeOf(disk: Disk, folder: string, exclude?: RegExp): Promise<Tree> {
  const tree: Tree = { folders: [], files: [] };
  for (const name of await disk.list(folder)) {
    if (exclude?.test(name) === true) continue;
    const path = `/${name}`;
    if (!(await isFolder(disk, `${folder}${path}`))) {
      tree.files.push(path);
      continue;
    }
    const inner = await treeOf(disk, `${folder}${path}`);
    tree.folders.push(path, ...inner.folders.map((deeper) => `${path}${deeper}`));
    tree.files.push(...inner.files.map((deeper) => `${path}${deeper}`));
  }
  return tree;
}

/** Removes a folder recursively. Does nothing if it does not exist. */
export async function removeFolder(disk: Disk, folder: string): Promise<void> {
  for (const name of (await namesIn(disk, folder)) ?? []) await removeAll(disk, `${folder}/${name}`);
  try {
    await disk.removeDirectory(folder);
  } catch (error) {
    if (codeOf(error) !== 'ENOENT') throw error;
  }
}

/** Removes a file, or a folder recursively. */
async function removeAll(disk: Disk, path: string): Promise<void> {
  // A dangling link is reported as missing. A killed process without LevelDB leaves one in its `lock` folder.
  if (await isFolder(disk, path).catch(nullWhenMissing)) await removeFolder(disk, path);
  else await disk.remove(path);
}

async function copyFile(
  disk: Disk,
  { from, to }: { readonly from: string; readonly to: string },
  signal: AbortSignal | undefined,
): Promise<void> {
  const source = await read(from, () => disk.open(from, { readOnly: true }));
  try {
    const target = await disk.open(to, { create: true, exclusive: true });
    try {
      const { sequentialReadBytes } = sizes;
      for (let offset = 0; ; offset += sequentialReadBytes) {
        signal?.throwIfAborted();
        const bytes = await read(from, () => source.read(offset, sequentialReadBytes));
        if (bytes.length > 0) await target.append(bytes);
        if (bytes.length < sequentialReadBytes) break;
      }
    } finally {
      await target.close();
    }
  } finally {
    await source.close();
  }
}

async function read<T>(path: string, body: () => Promise<T>): Promise<T> {
  const done = await retryOnIoError(body);
  if ('error' in done) throw new UnreadableFile(path, done.error);
  return done.value;
}

async function isFolder(disk: Disk, path: string): Promise<boolean> {
  try {
    await disk.list(path);
    return true;
  } catch (error) {
    if (codeOf(error) === 'ENOTDIR') return false;
    throw error;
  }
}
