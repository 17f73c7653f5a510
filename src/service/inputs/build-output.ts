import { existsSync, realpathSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';

/**
 * Returns why the next `next build` would delete a data directory, or null. The standalone server of Next.js changes into
 * `.next/standalone`, so a relative path leads there.
 */
export function deletedByBuild(path: string): string | null {
  for (let folder = withoutLinks(path); folder !== dirname(folder); folder = dirname(folder))
    if (isOutputOfNext(folder))
      return (
        `${path} is inside ${folder}, so \`next build\` deletes this member's data. ` +
        'Name an absolute path outside that folder'
      );
  return null;
}

/** The option `distDir` gives the output another name. */
function isOutputOfNext(folder: string): boolean {
  return (
    basename(folder) === '.next' ||
    ['BUILD_ID', 'required-server-files.json'].every((name) => existsSync(join(folder, name)))
  );
}

/** A build deletes a symbolic link, but not its target. The end of the path may not exist yet. */
function withoutLinks(path: string): string {
  try {
    return realpathSync(path);
  } catch {
    return path === dirname(path) ? path : join(withoutLinks(dirname(path)), basename(path));
  }
}
