import { existsSync, lstatSync, realpathSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';

/**
 * Keeps an open directory reachable while a symbolic link in its path is missing.
 *
 * Deploy scripts often link a data volume into the application's folder, and remove and recreate that link
 * while the process runs. So a storage or state machine *pins* its directory when it opens, and all access to
 * files in it then goes through the link's target. Only the code that calls the file system does that.
 * Everything above keeps the configured path, which is the one that users know from their options.
 */

/** The last symbolic link in a path, with the real path to which it led. */
export interface Link {
  readonly path: string;
  readonly target: string;
}

export interface Pin {
  /** Null if the directory's path has no link. */
  readonly link: Link | null;
  /**
   * Whether the link's path now leads to another directory, in which a restart would look. A missing link
   * leads nowhere.
   */
  isRedirected(): boolean;
  /** Idempotent. */
  release(): void;
}

/** The pinned directories of this thread that have a link in their path. */
const pinned = new Map<string, { readonly link: Link; holders: number }>();

/**
 * Pins a directory, which need not exist yet.
 *
 * @param earlier - The link of an earlier pin of the same directory. It is used if that link is missing now.
 */
export function pinDirectory(given: string, earlier: Link | null = null): Pin {
  const directory = resolve(given);
  const link = pinned.get(directory)?.link ?? missingLinkOf(directory, earlier) ?? lastLinkIn(directory);
  if (link === null) return { link, isRedirected: () => false, release() {} };
  const entry = pinned.getOrInsertComputed(directory, () => ({ link, holders: 0 }));
  entry.holders += 1;
  let isReleased = false;
  return {
    link,
    isRedirected: () =>
      (realPathOf(link.path) ?? link.target) !== link.target &&
      realPathOf(directory) !== through(link, directory),
    release() {
      if (isReleased) return;
      isReleased = true;
      entry.holders -= 1;
      if (entry.holders === 0) pinned.delete(directory);
    },
  };
}

/**
 * Returns the path with which to call the file system. It is `path` itself, unless that is in a pinned
 * directory.
 */
export function pinnedPath(path: string): string {
  if (pinned.size === 0) return path;
  const absolute = resolve(path);
  for (const directory of selfAndParentsOf(absolute)) {
    const link = pinned.get(directory)?.link;
    if (link !== undefined) return through(link, absolute);
  }
  return path;
}

/**
 * Like `pinnedPath`, for a path that is passed to a user's function. It stays as configured while it reaches
 * the same place.
 */
export function reachablePath(path: string): string {
  const real = pinnedPath(path);
  return real === path || realPathOf(dirname(path)) === realPathOf(dirname(real)) ? path : real;
}

/**
 * A group can reopen while the link is missing. The storage of its host is still pinned then, and knows the
 * link.
 */
function missingLinkOf(directory: string, earlier: Link | null): Link | null {
  const parents = new Set(selfAndParentsOf(directory));
  const isMissing = (link: Link): boolean => parents.has(link.path) && !existsSync(link.path);
  if (earlier !== null && isMissing(earlier)) return earlier;
  if (existsSync(directory)) return null;
  for (const { link } of pinned.values()) if (isMissing(link)) return link;
  return null;
}

function through(link: Link, absolute: string): string {
  return join(link.target, absolute.slice(link.path.length));
}

function lastLinkIn(directory: string): Link | null {
  const path = [...selfAndParentsOf(directory)].find(isLink);
  const target = path === undefined ? null : realPathOf(path);
  return path === undefined || target === null ? null : { path, target };
}

function* selfAndParentsOf(absolute: string): Generator<string> {
  for (let path = absolute; path !== dirname(path); path = dirname(path)) yield path;
}

// A path that cannot be examined counts as no link. The opening that follows reports the real error.

function isLink(path: string): boolean {
  try {
    return lstatSync(path).isSymbolicLink();
  } catch {
    return false;
  }
}

function realPathOf(path: string): string | null {
  try {
    return realpathSync(path);
  } catch {
    return null;
  }
}
