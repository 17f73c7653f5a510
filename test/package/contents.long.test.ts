import { existsSync, readFileSync } from 'node:fs';
import { join, posix } from 'node:path';
import { globSync } from 'tinyglobby';
import { beforeAll, expect, it } from 'vitest';
import manifest from '../../package.json' with { type: 'json' };
import { temporaryFolderForFile } from '../support/folders.ts';
import { packedPackage } from '../support/packed-package.ts';

const root = join(import.meta.dirname, '../..');
const staging = temporaryFolderForFile();
let folder: string;
let files: string[];

beforeAll(() => {
  const tops = manifest.files.filter((rule) => !rule.startsWith('!')).map((rule) => rule.replace(/\/.*/, ''));
  folder = packedPackage(staging, [...new Set(tops)]);
  files = globSync('**', { cwd: folder, dot: true }).sort();
});

it('the package has at most 1,200 files', () => {
  expect(files).toEqual(expect.arrayContaining(['dist/bundle/index.js', 'docs/playground.html']));
  expect(files).toContain('dist/bundle/console.html');
  expect(files.length).toBeLessThanOrEqual(1_200);
});

it('the package has no separate modules, only the bundle and five files that stand alone', () => {
  const others = files.filter(
    (file) => /^dist\/(?!bundle\/|examples\/)/.test(file) && !file.endsWith('.d.ts'),
  );
  expect(others).toEqual([
    'dist/cli/main.js',
    'dist/lab/reports/report/viewer.js',
    'dist/lab/user-tests/commands/preload/main.cjs',
    'dist/src/browser/index.js',
    'dist/src/service/embedded.js',
  ]);
});

it('the package has every program that the code locates by its path', () => {
  const missing: string[] = [];
  let located = 0;
  for (const source of globSync('{src,lab,cli}/**/*.ts', { cwd: root, ignore: 'lab/kontiki-tests/zoo' })) {
    const code = readFileSync(join(root, source), 'utf8');
    const beside = code.matchAll(/new URL\('(\.\.?\/[^']+\.c?js)', import\.meta\.url\)/g);
    const programs = [
      ...Array.from(beside, ([, path = '']) => posix.join(posix.dirname(source), path)),
      ...Array.from(code.matchAll(/'dist\/([^']+\.js)'/g), ([, path = '']) => path),
    ];
    located += programs.length;
    const isPacked = (path: string): boolean =>
      ['dist', 'dist/bundle'].some((parent) => existsSync(join(folder, parent, path)));
    missing.push(...programs.filter((path) => !isPacked(path)));
  }
  expect(located).toBeGreaterThan(10);
  expect(missing).toEqual([]);
});
