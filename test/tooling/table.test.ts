import { expect, it } from 'vitest';
import { shortened, table } from '../../src/tooling/table.ts';

it.each([
  ['Japanese', '東京タワー', 10],
  ['half-width katakana', 'ﾀﾜｰ', 3],
  ['a combining accent', 'Zoe\u0308', 3],
  ['an emoji sequence', '👩‍👩‍👧', 2],
  ['a character beyond the BMP', '𠮷', 2],
])('a table is aligned by the columns that %s takes', (_, text, width) => {
  const [heading, spaces] = ['-'.repeat(12), ' '.repeat(12 - width)];
  expect(
    table(
      [
        [heading, heading, 'x'],
        [text, text, 'y'],
      ],
      { rightAligned: [1] },
    ),
  ).toEqual([`${heading}  ${heading}  x`, `${text}${spaces}  ${spaces}${text}  y`]);
});

it('a table is aligned by the escaped text', () => {
  expect(
    table([
      ['ID', 'TERM'],
      ['a\n', 3],
    ]),
  ).toEqual(['ID       TERM', 'a\\u000a  3']);
});

it('rows that are printed one at a time line up by their least widths', () => {
  const lineOf = (...row: string[]) => table([row], { rightAligned: [1], widthsMin: [6, 3] })[0];
  expect([lineOf('東京', '7', 'a'), lineOf('Zürich', '120', 'b')]).toEqual([
    '東京      7  a',
    'Zürich  120  b',
  ]);
});

it.each([
  ['abcdefgh', 'abcdefgh'],
  ['abcdefghi', 'abcde...'],
  ['東京大阪', '東京大阪'],
  ['東京大阪市', '東京...'],
  ['a🦉🦉🦉🦉', 'a🦉🦉...'],
  ['東𠮷𠮷𠮷𠮷', '東...'],
])('%s is shortened to %s for eight columns', (text, shown) => expect(shortened(text, 8, '...')).toBe(shown));
