import { join, resolve } from 'node:path';
import { loadLevel } from '../platform/files/level-module.ts';
import { verifyTables } from '../platform/files/leveldb/verify-tables.ts';
import { createMarkerFile, fileNamesIn } from '../platform/files/node-file-probes.ts';
import { protectFolder } from '../platform/files/own-folder.ts';
import { pinnedPath } from '../platform/files/pinned-directories.ts';
import type { AnyLevel } from './checked-database.ts';

const guarded = new WeakSet<AnyLevel>();

/** Returns the directory of a database like those of `classic-level`, whose class can delete it. Otherwise returns null. */
export function directoryOf(level: AnyLevel): string | null {
  const { location } = level as { readonly location?: unknown };
  const { destroy } = level.constructor as { readonly destroy?: unknown };
  return typeof location === 'string' && typeof destroy === 'function' ? resolve(location) : null;
}

export async function createLevel(directory: string, encodings: object): Promise<AnyLevel> {
  const Level = await loadLevel();
  protectFolder(pinnedPath(directory));
  return guardTables(new Level<unknown, unknown>(pinnedPath(directory), encodings) as AnyLevel);
}

/** Makes a database with files verify its tables at every opening that has not begun. A new one opens by itself in a microtask. */
export function guardTables(level: AnyLevel): AnyLevel {
  const directory = directoryOf(level);
  if (directory === null || guarded.has(level)) return level;
  guarded.add(level);
  replaceLostCurrent(directory);
  // `abstract-level` has no hook that runs before an opening, so this wraps the method that implementations provide.
  const implementation = level as unknown as { _open(options: object): Promise<void> };
  const open = implementation._open.bind(level);
  implementation._open = (options) => verifyTables(directory, 'checksums').then(() => open(options));
  return level;
}

/**
 * LevelDB takes a directory without `CURRENT` for a new database, and deletes the tables in it. A `CURRENT` that names
 * no manifest makes it report damage instead. This also protects an opening that has begun earlier in this turn.
 */
function replaceLostCurrent(directory: string): void {
  const names = fileNamesIn(directory);
  if (!names.includes('CURRENT') && names.some((name) => /^\d+\.(ldb|sst)$/.test(name)))
    createMarkerFile(join(directory, 'CURRENT'), 'MANIFEST-000000\n');
}
