import { spawnSync } from 'node:child_process';

export type LineFilter = (place: { readonly path: string; readonly line: number }) => boolean;

/**
 * Returns a filter for the lines of `src` that were added or changed since a commit, committed or not. A file
 * that was only moved has none.
 *
 * @returns Null if the repository in `folder` has no such commit.
 */
export function linesChangedSince(commit: string, folder: string): LineFilter | null {
  const changes = changesIn('src', commit, folder);
  return changes && (({ path, line }) => changes.untracked.has(path) || changes.lines.has(`${path}:${line}`));
}

/** Returns the files in `test` that have such lines. */
export function testsChangedSince(commit: string, folder: string): Set<string> {
  const { untracked = [], lines = [] } = changesIn('test', commit, folder) ?? {};
  return new Set([...untracked, ...[...lines].map((line) => line.replace(/:\d+$/, ''))]);
}

interface Changes {
  readonly untracked: ReadonlySet<string>;
  /** Each has the form `path:line`. */
  readonly lines: ReadonlySet<string>;
}

function changesIn(part: 'src' | 'test', commit: string, folder: string): Changes | null {
  const git = (...words: string[]): string | null => {
    const { status, stdout } = spawnSync('git', words, { cwd: folder, encoding: 'utf8', maxBuffer: 2 ** 28 });
    return status === 0 ? stdout : null;
  };
  const format = ['--unified=0', '--find-renames', '--no-prefix', '--no-color', '--no-ext-diff'];
  const diff = git('diff', ...format, '--end-of-options', `${commit}^{commit}`, '--', part);
  if (diff === null) return null;
  return {
    untracked: new Set(git('ls-files', '--others', '--', part)?.match(/.+/g)),
    lines: addedLinesOf(diff),
  };
}

function addedLinesOf(diff: string): Set<string> {
  const lines = new Set<string>();
  let path = '';
  for (const [, file, first, count = '1'] of diff.matchAll(
    /^(?:\+{3} (\S+)|@@ \S+ \+(\d+)(?:,(\d+))? @@)/gm,
  )) {
    if (file !== undefined) path = file;
    else for (let at = 0; at < Number(count); at += 1) lines.add(`${path}:${Number(first) + at}`);
  }
  return lines;
}
