import { AsyncLocalStorage, createHook } from 'node:async_hooks';
import fs from 'node:fs';
import { dirname, relative } from 'node:path';
import { fileURLToPath } from 'node:url';
import { type Layer, withSandbox } from '../../sandbox/sandbox.ts';
import { captureImage, type DirectoryImage, isSameImage } from './directory-image.ts';

/**
 * Finds the states in which a crash could leave a directory during one operation. The files are real and may be
 * written by native code, so no write can be intercepted in general. Instead the directory is copied whenever the
 * operation is seen between two steps: when one of its asynchronous calls completes, before each synchronous write
 * of `node:fs`, and when it calls `markCrashPoint`. `writeFile` is one step for Node.js, but a crash can come
 * between its truncation and its write, so that state is added.
 *
 * @returns The distinct images in order. The first was taken before the operation, and the last after it.
 */
export async function imagesDuring(
  directory: string,
  operation: () => Promise<unknown>,
): Promise<DirectoryImage[]> {
  const images = [captureImage(directory)];
  const failures: unknown[] = [];
  let isOver = false;
  const add = (image: DirectoryImage): void => {
    if (!isSameImage(image, images.at(-1) ?? image)) images.push(image);
  };
  const capture: Capture = (truncated) => {
    if (isOver) return;
    // An exception in an async hook would end the process.
    try {
      const image = captureImage(directory);
      add(image);
      if (truncated !== undefined) add(withEmptyFile(image, relative(directory, truncated)));
    } catch (error) {
      failures.push(error);
    }
  };
  const calls = new Set<number>();
  const hook = createHook({
    init(id, type) {
      if (type !== 'PROMISE' && watched.getStore() === capture) calls.add(id);
    },
    before(id) {
      if (calls.has(id)) capture();
    },
  }).enable();
  try {
    await withSandbox([markWrites], () => watched.run(capture, operation));
    capture();
  } finally {
    isOver = true;
    hook.disable();
  }
  if (failures.length > 0) throw failures[0];
  return images;
}

/** Copies the directory now, if the caller is an operation of `imagesDuring`. */
export function markCrashPoint(): void {
  watched.getStore()?.();
}

/** @param truncated - The path of a file that the operation is about to truncate. */
type Capture = (truncated?: string) => void;

const watched = new AsyncLocalStorage<Capture>();

const WRITES = [
  'appendFileSync',
  'copyFileSync',
  'ftruncateSync',
  'renameSync',
  'rmSync',
  'truncateSync',
  'unlinkSync',
  'writeSync',
  'writevSync',
] as const;

const WHOLE_WRITES = [
  [fs, 'writeFileSync'],
  [fs, 'writeFile'],
  [fs.promises, 'writeFile'],
] as const;

const markWrites: Layer = (patches) => {
  const whileWatched = patches.for(() => watched.getStore());
  for (const name of WRITES) {
    whileWatched.substitute(fs, name, (capture, { real }) => {
      capture();
      return real();
    });
  }
  for (const [owner, name] of WHOLE_WRITES) {
    whileWatched.substitute(owner, name, (capture, { given: [file, , options], real }) => {
      const isTruncating = ['w', 'w+'].includes(Object(options).flag ?? 'w');
      capture(isTruncating ? pathOf(file) : undefined);
      return real();
    });
  }
};

/** Returns undefined for a file that is already open, which `writeFile` does not truncate. */
function pathOf(file: unknown): string | undefined {
  if (file instanceof URL) return fileURLToPath(file);
  return typeof file === 'string' ? file : undefined;
}

/** Returns the image unchanged if it can have no such file, because the path is a folder or is in none of its folders. */
function withEmptyFile(image: DirectoryImage, path: string): DirectoryImage {
  const folder = dirname(path);
  const hasFolder = folder === '.' || image.get(folder) === null;
  const isFolder = path === '' || image.get(path) === null;
  return hasFolder && !isFolder ? new Map(image).set(path, Buffer.alloc(0)) : image;
}
