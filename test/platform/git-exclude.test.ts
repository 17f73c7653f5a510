import { execFileSync } from 'node:child_process';
import { mkdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';
import { excludeFromGit } from '../../src/platform/files/git-exclude.ts';
import { temporaryFolder } from '../support/folders.ts';

const isWindows = process.platform === 'win32';

function write(path: string, text = ''): string {
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, text);
  return path;
}

async function warningsOf(path: string): Promise<string[]> {
  const warnings: string[] = [];
  await excludeFromGit(path, (message) => warnings.push(message));
  return warnings;
}

const gitIn = (cwd: string, ...args: string[]): string =>
  execFileSync('git', ['-c', 'user.name=a', '-c', 'user.email=a@example.com', ...args], {
    cwd,
    encoding: 'utf8',
  });
const untrackedIn = (cwd: string): string[] =>
  gitIn(cwd, 'ls-files', '-z', '--others', '--exclude-standard').split('\0').slice(0, -1);

function repository() {
  const root = temporaryFolder();
  gitIn(root, 'init', '--quiet', '--template=');
  return { root, list: join(root, '.git/info/exclude') };
}

it.each([
  ['shop.bak', 'deep/shop.bak'],
  ['deep/my [1]/é.bak', 'deep/my 1/é.bak'],
  ['#!-a.bak', 'a.bak'],
  ...(isWindows
    ? []
    : [
        ['*.bak', 'a.bak'],
        ['a\\b? ', 'ab1'],
        ['a\nb', 'b'],
      ]),
])('git leaves out %j, and still takes %j', async (name, other) => {
  const { root } = repository();
  write(join(root, other));
  expect(await warningsOf(write(join(root, name)))).toEqual([expect.stringContaining('so it was listed in')]);
  expect(untrackedIn(root)).toEqual([other]);
});

it('a file is listed once, after a last line that has no line break', async () => {
  const { root, list } = repository();
  write(list, 'mine');
  const path = write(join(root, 'a.bak'));
  await warningsOf(path);
  expect(await warningsOf(path)).toEqual([]);
  expect(readFileSync(list, 'utf8')).toBe('mine\n/a.bak\n');
});

it('nothing happens for a file that git ignores, or that is outside a work tree', async () => {
  const { root, list } = repository();
  write(join(root, '.gitignore'), '*.bak');
  for (const folder of [root, temporaryFolder()])
    expect(await warningsOf(write(join(folder, 'a.bak')))).toEqual([]);
  expect(() => readFileSync(list)).toThrow('ENOENT');
});

it('a file that git tracks or has a rule to add gets a warning each time', async () => {
  const { root, list } = repository();
  write(join(root, '.gitignore'), '!b.bak');
  const paths = ['a.bak', 'b.bak'].map((name) => write(join(root, name)));
  gitIn(root, 'add', 'a.bak');
  for (const path of [...paths, ...paths])
    expect(await warningsOf(path)).toEqual([expect.stringContaining('that tracks it or has a rule')]);
  expect(readFileSync(list, 'utf8')).toBe('/a.bak\n/b.bak\n');
});

it("a linked work tree is found through a symbolic link, also in another repository's hook", async () => {
  const { root } = repository();
  const [linked, link] = [join(temporaryFolder(), 'linked'), join(temporaryFolder(), 'link')];
  gitIn(root, 'commit', '--quiet', '--allow-empty', '--no-gpg-sign', '--message=first');
  gitIn(root, 'worktree', 'add', '--quiet', linked);
  symlinkSync(dirname(write(join(linked, 'deep/a.bak'))), link, 'junction');
  onTestFinished(() => void vi.unstubAllEnvs());
  vi.stubEnv('GIT_DIR', join(repository().root, '.git'));
  await warningsOf(join(link, 'a.bak'));
  vi.unstubAllEnvs();
  expect(untrackedIn(linked)).toEqual([]);
});

it('a failure of git is only a warning', async () => {
  const { root } = repository();
  rmSync(join(root, '.git/HEAD'));
  expect(await warningsOf(write(join(root, 'a.bak')))).toEqual([
    expect.stringContaining('could not be excluded'),
  ]);
});
