// Node.js can store the code that V8 has compiled, which shortens later starts. The setting holds for a whole thread, so only
// Kontiki's own threads and processes get it: the command line, a service's worker, and the child processes of SQL.

import { lstatSync, mkdirSync, statSync } from 'node:fs';
import * as modules from 'node:module';
import { join } from 'node:path';
import { installedRoot } from './node-bundle.ts';

const WRITABLE_BY_OTHERS = 0o022;

/**
 * Creates the folder of the compile cache and returns it, or returns undefined if there can be none.
 *
 * Node.js runs what it finds in that folder, so its default in the shared temporary directory is not safe. This one lies in the
 * package. A user who can replace it can therefore also replace Kontiki's code, and it is deleted together with the package.
 */
export function compileCacheFolder(): string | undefined {
  // Deno has no compile cache.
  if (!('enableCompileCache' in modules)) return undefined;
  // V8's coverage is less precise for code that it has taken from the cache.
  if (process.env.NODE_DISABLE_COMPILE_CACHE || process.env.NODE_V8_COVERAGE) return undefined;
  try {
    const [parent, user] = [installedRoot(), process.geteuid?.()];
    // After `sudo`, the package's owner could not delete the folder. Windows has no ids with which to check either owner.
    if (parent === null || statSync(parent).uid !== user) return undefined;
    const folder = join(parent, '.compile-cache');
    mkdirSync(folder, { recursive: true, mode: 0o700 });
    const found = lstatSync(folder);
    return found.isDirectory() && found.uid === user && !(found.mode & WRITABLE_BY_OTHERS)
      ? folder
      : undefined;
  } catch {
    // The package is read-only.
    return undefined;
  }
}

/** Uses the cache for the modules that this thread loads from now on. Node.js writes it when the thread ends. */
export function enableCompileCache(): void {
  const folder = compileCacheFolder();
  if (folder !== undefined) modules.enableCompileCache(folder);
}

/** Writes the cache of a child process, which gets its folder through `NODE_COMPILE_CACHE`. */
export function flushCompileCache(): void {
  if ('flushCompileCache' in modules) modules.flushCompileCache();
}
