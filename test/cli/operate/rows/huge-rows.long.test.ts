// Reads huge inputs in a process with a small heap, which a row must not fill before it is refused.
import { execFileSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { expect, it } from 'vitest';
import { DIST } from '../../../service/support.ts';
import { temporaryFolder } from '../../../support/folders.ts';

const urlOf = (name: string): string =>
  JSON.stringify(pathToFileURL(join(DIST, `cli/operate/rows/import/${name}.js`)));
const READER = `
  import { FieldTypes } from ${urlOf('field-types')};
  import { rowsIn } from ${urlOf('input-rows')};
  import { InputText } from ${urlOf('input-text')};
  const types = new FieldTypes();
  try {
    for await (const { value } of rowsIn(new InputText('rows'), new AbortController().signal)) types.add(value);
    console.log(types.rows, 'rows');
  } catch (error) {
    console.log(error.message);
  }`;

function read(text: string): string {
  const cwd = temporaryFolder();
  writeFileSync(join(cwd, 'rows'), text);
  const args = ['--max-old-space-size=512', '--input-type=module', '-e', READER];
  return execFileSync(process.execPath, args, { cwd, encoding: 'utf8', timeout: 60_000 }).trim();
}

const second = (value: string): string => `{"id":1}\n{"id":2,"value":${value}}\n`;
const ROW = '{"id":12345,"name":"Ada Lovelace","city":"London"}';
const TOO_LARGE = /^rows, line 2: a row cannot have more than 1048576 bytes$/;
const WRAPPED = /^rows, line 1: a row cannot have more than .* around the rows/;
const LACKS_BRACKET = /^rows, line 1 is not JSON .* a closing bracket is missing/s;

it.each([
  ['millions of escapes', () => second(JSON.stringify('a\n'.repeat(8e6))), TOO_LARGE],
  [
    'a text beyond the limit of a line',
    () => second(`"${'a'.repeat(4e7)}"`),
    /line 2: .* bytes, or 32 MiB of text$/,
  ],
  ['millions of numbers', () => second(`[${'0,'.repeat(15e6)}0]`), TOO_LARGE],
  ['millions of objects', () => second(`[${'{},'.repeat(1e7)}{}]`), /line 2: a row cannot have more/],
  [
    'deep lists',
    () => second(`[${`${'['.repeat(98)}${']'.repeat(98)},`.repeat(15e4)}0]`),
    /line 2: a row cannot/,
  ],
  [
    'millions of levels',
    () => second('['.repeat(1e7) + ']'.repeat(1e7)),
    /line 2: it has more than 100 levels$/,
  ],
  [
    'a deep first line',
    () => `${'['.repeat(2e6)}${']'.repeat(2e6)}\n[1]`,
    /line 1: it has more than 100 levels$/,
  ],
  ['a typo after blank lines', () => second(`1${'\n'.repeat(3e6)}x`), /^rows, line 2 is not JSON/],
  ['a huge number', () => second('9'.repeat(3e7)), /line 2: a number cannot hold 9{100}\.\.\. exactly/],
  ['a huge date', () => second(`{"$date":"${'9'.repeat(3e7)}"}`), /line 2: .* found "9{99}\.\.\.$/],
  ['huge base64', () => second(`{"$bytes":"${'AQID\\n'.repeat(5e6)}"}`), TOO_LARGE],
  ['an object around 4 MB of rows', () => `{"data":[${`${ROW},`.repeat(8e4)}${ROW}]}`, WRAPPED],
  ['an object around 40 MB of rows', () => `{"data":[${`${ROW},\n`.repeat(8e5)}${ROW}]}`, WRAPPED],
  ['an unclosed row before 40 MB of rows', () => `{"id":1\n${`${ROW}\n`.repeat(8e5)}`, LACKS_BRACKET],
  [
    'a comment in an array of 40 MB',
    () => `[\n// guests\n${`${ROW},\n`.repeat(8e5)}${ROW}]`,
    /delete the comments$/,
  ],
])('a file with %s is refused with its line and cause', (_, textOf, message) =>
  expect(read(textOf())).toMatch(message),
);

it.each([
  ['a text just below the limit', () => second(JSON.stringify('\n'.repeat(1e6)))],
  ['a list just below the limit', () => second(`[${'null,'.repeat(1e6)}null]`)],
  ['a huge name before many values', () => second(`{"${'a'.repeat(5e5)}":[${'null,'.repeat(4e5)}null]}`)],
  ['millions of blank lines before an array', () => `${'\n'.repeat(5e6)}[${ROW},\n${ROW}]`],
])('a file with %s is read', (_, textOf) => expect(read(textOf())).toBe('2 rows'));
