import { AsyncLocalStorage, createHook } from 'node:async_hooks';
import fs from 'node:fs';
import { type Layer, withSandbox } from '../../sandbox/sandbox.ts';
import { captureImage, type DirectoryImage, isSameImage } from './directory-image.ts';

/**
 * Finds the states in which a crash could leave a directory during one operation. The files are real and may be
 * written by native code, so no write can be intercepted in general. Instead the directory is copied whenever the
 * operation is seen between two steps: when one of its asynchronous calls completes, before each synchronous write
 * of `node:fs`, and when it calls `markCrashPoint`.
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
  const capture = (): void => {
    if (isOver) return;
    // An exception in an async hook would end the process.
    try {
      const image = captureImage(directory);
      if (!isSameImage(image, images.at(-1) ?? image)) images.push(image);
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
    await withSandbox([markSynchronousWrites], () => watched.run(capture, operation));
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

const watched = new AsyncLocalStorage<() => void>();

const WRITES = [
  'appendFileSync',
  'copyFileSync',
  'ftruncateSync',
  'renameSync',
  'rmSync',
  'truncateSync',
  'unlinkSync',
  'writeFileSync',
  'writeSync',
  'writevSync',
] as const;

const markSynchronousWrites: Layer = (patches) => {
  for (const name of WRITES) {
    patches
      .for(() => watched.getStore())
      .substitute(fs, name, (capture, { real }) => {
        capture();
        return real();
      });
  }
};
