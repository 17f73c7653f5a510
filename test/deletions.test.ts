import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join, sep } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect, it } from 'vitest';

const root = fileURLToPath(new URL('..', import.meta.url));
const read = (path: string): string => readFileSync(join(root, path), 'utf8');

/** Matches calls that remove, truncate, rename or overwrite, through `node:fs`, a `Disk` or a database. */
const DESTRUCTIVE_CALLS = [
  /\b(rm|rmdir|unlink|rename|ftruncate|writeFile|copyFile|cp)(Sync)?\(/,
  /\.truncate\(|disk\.remove(Directory)?\(|\b(removeFolder|deleteLog)\(/,
  /(database|level)\.clear\(/,
];
/** These files only declare such calls, or pass them on to a file that the page names. */
const INDIRECT = ['src/platform/disk.ts', 'src/storage/disk/file-storage-instance.ts'];
/** The conformance suite deletes only the logs that it has written. */
const SUITE = 'src/storage/conformance/';

const named = [...read('docs/internals/deletions.md').matchAll(/`([\w/-]+\.ts)`/g)].map(([, path = '']) => ({
  path,
  file: ['', 'src/storage/disk/', 'cli/', 'cli/operate/', 'cli/lab/']
    .map((base) => base + path)
    .find((one) => existsSync(join(root, one))),
}));

it('docs/internals/deletions.md names every source file that removes, truncates, renames or overwrites', () => {
  const destructive = ['src', 'cli']
    .flatMap((folder) =>
      readdirSync(join(root, folder), { recursive: true, encoding: 'utf8' }).map(
        (name) => `${folder}/${name.replaceAll(sep, '/')}`,
      ),
    )
    .filter((file) => file.endsWith('.ts') && !INDIRECT.includes(file) && !file.startsWith(SUITE))
    .filter((file) => {
      const code = read(file).replace(/^\s*(\/\/|\/?\*).*$/gm, '');
      return DESTRUCTIVE_CALLS.some((call) => call.test(code));
    });
  expect(destructive.length).toBeGreaterThan(20);
  expect(destructive.filter((file) => !named.some((one) => one.file === file))).toEqual([]);
});

it('every source file that docs/internals/deletions.md names exists', () => {
  expect(named.filter(({ file }) => file === undefined)).toEqual([]);
});
