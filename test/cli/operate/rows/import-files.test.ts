import { Readable } from 'node:stream';
import { gzipSync } from 'node:zlib';
import { expect, it } from 'vitest';
import { rowsIn } from '../../../../cli/operate/rows/import/input-rows.ts';
import { InputText } from '../../../../cli/operate/rows/import/input-text.ts';
import { formatValue } from '../../../../cli/operate/rows/row-text.ts';
import { decodeRow } from '../../../../src/definition/tables/row-reader.ts';

const ROWS = [
  { id: 1, name: 'Zoë 🦉', text: '}]"\\' },
  { id: 2, at: new Date(5), list: [{}, []] },
];
const [ONE, TWO] = ROWS.map(formatValue);
const EXPORT = `${ONE}\n${TWO}\n`;
const ERROR = '{"error":{"code":"KONTIKI_CLOSED","reason":null,"message":"closed","advice":null}}';

/** Reads the input in one chunk, and again byte by byte. */
async function read(input: string | Buffer) {
  const bytes = Buffer.from(input);
  const [whole, divided] = await Promise.all(
    [[bytes], Array.from(bytes, (byte) => Buffer.of(byte))].map(readChunks),
  );
  expect({ ...divided, error: divided.error?.line }).toEqual({ ...whole, error: whole.error?.line });
  return whole;
}

async function readChunks(chunks) {
  const input = new InputText('-', { openInput: () => ({ input: Readable.from(chunks), echo: null }) });
  const found = { rows: [], lines: [], error: undefined };
  try {
    for await (const { item, line } of rowsIn(input, new AbortController().signal)) {
      found.rows.push(decodeRow(item));
      found.lines.push(line);
    }
  } catch (error) {
    found.error = error;
  }
  return found;
}

it.each([
  ['an export', EXPORT, [1, 2]],
  ['no last line break', EXPORT.trim(), [1, 2]],
  ['Windows line ends and empty lines', `\r\n${ONE}\r\n \r\n${TWO}\r\n`, [2, 4]],
  ['carriage returns', `${ONE}\r${TWO}\r`, [1, 2]],
  ['joined files with byte order marks', `\ufeff${ONE}\n\ufeff${TWO}\n`, [1, 2]],
  ['rows on several lines', `${ONE.replaceAll(',"', ',\n"')}\n${TWO}`, [1, 4]],
  ['an array on one line', `[${ONE},${TWO}]\n`, [1, 1]],
  ['an array with a row on each line', `[${ONE},\n${TWO}]`, [1, 2]],
  ['an indented array with a last comma', ` [\n  ${ONE},\n  ${TWO},\n]\n`, [2, 3]],
])('%s gives the rows and their lines', async (_, input, lines) =>
  expect(await read(input)).toEqual({ rows: ROWS, lines, error: undefined }),
);

it.each([
  ['', []],
  ['[]\n', []],
  ['["a",1]\n', [['a', 1]]],
  [
    '[{"a":1},2]\n[{"a":3},4]\n',
    [
      [{ a: 1 }, 2],
      [{ a: 3 }, 4],
    ],
  ],
  [
    '[["a",1],["b",2]]',
    [
      ['a', 1],
      ['b', 2],
    ],
  ],
  ['{"error":{"code":1}}', [{ error: { code: 1 } }]],
  [`{"id":1,${ERROR.slice(1)}`, [{ id: 1, ...JSON.parse(ERROR) }]],
])('%j has the rows %j', async (input, rows) =>
  expect(await read(input)).toMatchObject({ rows, error: undefined }),
);

it.each([
  [ERROR, 'the error of a failed export'],
  ['{"id":3,"name":"cut\n{"id":4}', 'is not JSON'],
  ['{"id":3,\n{"id":4}', 'never ends'],
  ['{"id":3,"id":4}', 'appears twice'],
  ['{"id":9007199254740993}', 'cannot hold 9007199254740993 exactly'],
  ["{'id':3}", 'use straight double quotes'],
  ['{"at":{"$date":"2027-02-30T00:00Z"}}', 'expected a valid time'],
  ['The output is incomplete, it ends', 'expected a row in JSON'],
  ['42', 'expected a row in JSON'],
  ['\x1a', 'delete the character Ctrl-Z (U+001A)'],
  [Buffer.from('{"id":3}', 'utf16le'), 'Save the file as UTF-8'],
  ['// the end', 'delete the comments'],
  [Buffer.from('{"name":"Zoë"}', 'latin1'), 'found invalid UTF-8'],
  [Buffer.from('{"name":"Zoë"}\n{"id":4}\n', 'latin1'), 'found invalid UTF-8'],
  ['{"name":"\0"}\n{"id":4}\n', 'or a zero byte'],
  [Buffer.from('{"name":"Zoë').subarray(0, -1), 'ends within a character'],
])('the bad line %# stops the input after the earlier rows', async (bad, message) => {
  const { rows, error } = await read(Buffer.concat([Buffer.from(EXPORT), Buffer.from(bad)]));
  expect([rows, error.line]).toEqual([ROWS, 3]);
  expect(error.message).toMatch(/^standard input, line 3\b/);
  expect(error.message).toContain(message);
});

it.each([
  ['id,name\n1,Ada\n', 0, 'found CSV, which has no types'],
  ['Guests\n\n"id";"name"\n1;Ada\n', 0, 'found CSV'],
  ['id\tname\n1\tAda\n', 0, 'found CSV'],
  [`Guests, as of today\n${EXPORT}`, 0, 'expected a row in JSON'],
  ['KEY  id\n1    1\n', 0, 'redirect the export'],
  [`\`\`\`json\n${EXPORT}\`\`\``, 0, 'Markdown code fence'],
  [Buffer.from(EXPORT, 'utf16le'), 0, 'UTF-8'],
  [Buffer.from(`\ufeff${EXPORT}`, 'utf16le'), 0, 'Save the file as UTF-8'],
  [gzipSync(EXPORT), 0, 'unpack it'],
  [`[${ONE},\n${TWO},\n`, 2, 'the array never ends'],
  [`[${ONE},\n${TWO}]\n[${ONE}]`, 2, 'nothing after the end of the array'],
])('the file %# is refused with its cause', async (input, count, message) => {
  const { rows, error } = await readChunks([Buffer.from(input)]);
  expect([rows.length, error.message]).toEqual([count, expect.stringContaining(message)]);
});
