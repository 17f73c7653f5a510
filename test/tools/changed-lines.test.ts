import { execFileSync } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { linesChangedSince, testsChangedSince } from '../../tools/fuzz-mutants/changed-lines.ts';
import { temporaryFolder } from '../support/folders.ts';

it('the lines since a commit are the edited and new ones, and not those of a moved file', () => {
  const cwd = temporaryFolder();
  const settings = ['user.name=test', 'user.email=test@example.com', 'commit.gpgsign=false'].flatMap(
    (one) => ['-c', one],
  );
  const git = (...words: string[]) => execFileSync('git', [...settings, ...words], { cwd, stdio: 'pipe' });
  const write = (name: string, lines: string) =>
    writeFileSync(join(cwd, 'src', name), `${[...lines].join('\n')}\n`);
  mkdirSync(join(cwd, 'src'));
  mkdirSync(join(cwd, 'test'));
  for (const name of ['same', 'edited']) write(`../test/${name}.ts`, name);
  write('edited.ts', 'abcdef');
  write('old.ts', 'uvwxyz');
  git('init');
  git('add', '.');
  git('commit', '-m', 'Begin');
  git('mv', 'src/old.ts', 'src/moved.ts');
  write('edited.ts', 'AbdEFG');
  write('new.ts', '123456');
  for (const name of ['new', 'edited']) write(`../test/${name}.ts`, '78');

  const isChanged = linesChangedSince('HEAD', cwd);
  const linesOf = (name: string) =>
    [1, 2, 3, 4, 5, 6].filter((line) => isChanged({ path: `src/${name}`, line }));
  expect(['edited.ts', 'moved.ts', 'new.ts'].map(linesOf)).toEqual([[1, 4, 5, 6], [], [1, 2, 3, 4, 5, 6]]);
  expect(linesChangedSince('no-such-commit', cwd)).toBeNull();
  expect(testsChangedSince('HEAD', cwd)).toEqual(new Set(['test/new.ts', 'test/edited.ts']));
});
