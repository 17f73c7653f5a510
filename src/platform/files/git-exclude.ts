// Keeps a backup or an export out of `git add .`. Its folder belongs to the user, so it cannot get a `.gitignore` of Kontiki's.
import { execFile } from 'node:child_process';
import { existsSync } from 'node:fs';
import { appendFile, mkdir, readFile, realpath } from 'node:fs/promises';
import { basename, dirname, join, resolve } from 'node:path';
import { promisify } from 'node:util';
import { nullWhenMissing } from '../disk.ts';
import { isSecretVariable } from '../hidden-credentials.ts';
import { messageOf } from '../thrown-value.ts';

const TIMEOUT_MS = 10_000;
/** A hook of git gets these variables for its own repository, and the file may be in another. */
const REPOSITORY_VARIABLE = /^GIT_(DIR|WORK_TREE|INDEX_FILE|COMMON_DIR)$/;

/**
 * Lists a file in `.git/info/exclude` if git would otherwise add it. It never throws, because the file is complete without that.
 *
 * @param warn - Is not called for a file that is outside a work tree, or that git ignores already.
 */
export async function excludeFromGit(path: string, warn: (message: string) => void): Promise<void> {
  const risk = `${path} has the cluster's data, and is in a git work tree`;
  try {
    const [folder, name] = [await realpath(dirname(path)), basename(path)];
    if (!isInWorkTree(folder) || !(await wouldAdd(folder, name))) return;
    const list = await addPattern(folder, name);
    warn(
      (await wouldAdd(folder, name))
        ? `${risk} that tracks it or has a rule to add it. Do not commit it`
        : `${risk}, so it was listed in ${list}. A pattern in .gitignore would cover later files too`,
    );
  } catch (error) {
    warn(`${risk}. Do not commit it, because it could not be excluded: ${messageOf(error).trim()}`);
  }
}

/** Most backups are written outside a work tree, often on a machine without git. */
function isInWorkTree(folder: string): boolean {
  return existsSync(join(folder, '.git')) || (dirname(folder) !== folder && isInWorkTree(dirname(folder)));
}

async function wouldAdd(folder: string, name: string): Promise<boolean> {
  return (await git(folder, 'ls-files', '--cached', '--others', '--exclude-standard', '--', name)) !== '';
}

/** Returns the path of the repository's list of patterns. */
async function addPattern(folder: string, name: string): Promise<string> {
  const list = resolve(folder, await git(folder, 'rev-parse', '--git-path', 'info/exclude'));
  const fromRoot = `${await git(folder, 'rev-parse', '--show-prefix')}${name}`;
  // A pattern cannot contain a line break, so a wildcard stands for it.
  const pattern = `/${fromRoot.replace(/[\\*?[ ]/g, '\\$&').replace(/[\r\n]/g, '?')}`;
  const text = (await readFile(list, 'utf8').catch(nullWhenMissing)) ?? '';
  if (text.split(/\r?\n/).includes(pattern)) return list;
  await mkdir(dirname(list), { recursive: true });
  await appendFile(list, `${text === '' || text.endsWith('\n') ? '' : '\n'}${pattern}\n`);
  return list;
}

async function git(folder: string, ...args: string[]): Promise<string> {
  const variables = Object.entries(process.env).filter(
    ([name]) => !isSecretVariable(name) && !REPOSITORY_VARIABLE.test(name),
  );
  // A repository can name any program as its file monitor.
  const { stdout } = await promisify(execFile)(
    'git',
    ['-C', folder, '-c', 'core.fsmonitor=false', '--literal-pathspecs', ...args],
    { env: Object.fromEntries(variables), timeout: TIMEOUT_MS, windowsHide: true },
  );
  return stdout.replace(/\n$/, '');
}
