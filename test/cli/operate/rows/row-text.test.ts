import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { itemFrom as encode } from '../../../../cli/operate/rows/row-item.ts';
import { formatKey, formatValue, parseKey, parseValue } from '../../../../cli/operate/rows/row-text.ts';
import { copyData } from '../../../../src/definition/base/data.ts';
import { partsOf } from '../../../../src/definition/replica/admin/selection.ts';
import { encodeRow, itemOf } from '../../../../src/definition/tables/row-writer.ts';
import { sortKey } from '../../../../src/definition/tables/sort-key.ts';

const itemFrom = (text, source) => Buffer.from(encode(parseValue(text, source), source), 'latin1');

const text = fc.oneof(
  fc.string({ unit: 'binary' }),
  fc.string({ unit: fc.constantFrom(...'\0\x1b\x9b\u202e\u2028"\\$:{1ÿ') }),
  fc.constantFrom('$date', '$$date', '$undefined', 'toJSON', 'constructor'),
);
const { data } = fc.letrec((tie) => ({
  data: fc.oneof(
    { maxDepth: 4 },
    text,
    fc.double(),
    fc.bigInt(),
    fc.date({ noInvalidDate: true }),
    fc.uint8Array(),
    fc.uint8Array().map((bytes) => Buffer.from(bytes)),
    fc.constantFrom(null, undefined, true, -0, Number.NaN, -Infinity, 2 ** 64),
    fc.array(tie('data')),
    fc.dictionary(
      text.filter((name) => name !== '__proto__'),
      tie('data'),
    ),
  ),
}));
const storedAs = (value) => Buffer.from(itemOf(encodeRow(value)), 'latin1');

it('the text of any data is one harmless line, and gives back the same stored bytes', async () =>
  await fc.assert(
    fc.property(data, (drawn) => {
      const value = copyData(drawn, 'row');
      expect(formatValue(value)).not.toMatch(/[\p{Cc}\u2028\u202e]/u);
      expect(storedAs(value).equals(itemFrom(formatValue(value), 'row'))).toBe(true);
    }),
    { seed: 1, numRuns: 500 },
  ));

it('the deepest row and a row of a million control characters can be put back', () => {
  const deepest = Array.from({ length: 100 }).reduce((inner) => [inner], 1n);
  for (const value of [deepest, ['\x01'.repeat(1_000_000)]])
    expect(storedAs(value).equals(itemFrom(formatValue(value), 'row'))).toBe(true);
});

it('the printed form of a stored key selects that key', async () =>
  await fc.assert(
    fc.property(
      fc.array(fc.oneof(text, fc.double({ noNaN: true })), { minLength: 1, maxLength: 3 }),
      (parts) => {
        const key = sortKey(parts);
        expect(sortKey(parseKey(formatKey(partsOf(key)), 'key'))).toBe(key);
      },
    ),
    { seed: 1, numRuns: 500 },
  ));

it('a key that only resembles a number stays text', () => {
  for (const key of ['007', '1e5', '+47', '9007199254740993', 'Infinity', 'true'])
    expect(parseKey(key, 'key')).toEqual([key]);
  expect(['42', '"42"', '-1.5'].map((key) => parseKey(key, 'key'))).toEqual([[42], ['42'], [-1.5]]);
});

it.each([
  ['{"a":1,"\\u0061":2}', 'appears twice'],
  ['{"a":9007199254740993}', 'cannot hold 9007199254740993'],
  ['{"a":9007199254740993.0}', 'cannot hold 9007199254740993.0'],
  ['{"a":1212092628029698048}', 'cannot hold 1212092628029698048'],
  ['{"a":-9007199254740993.25}', 'cannot hold -9007199254740993.25'],
  ['{"a":{"$date":"2027-02-01"}}', 'with its zone'],
  ['{"a":1e999}', 'cannot hold 1e999'],
  ['{"a":{"$date":"2027-02-30T00:00:00Z"}}', 'row.a.$date: expected a valid time'],
  ['{"a":{"$date":"2027-02-29T00:00:00.000Z"}}', 'row.a.$date: expected a valid time'],
  ['{"a":{"$date":"2028-02-30T00:00:00.000Z"}}', 'row.a.$date: expected a valid time'],
  ['{"a":{"$date":"2027-04-31T00:00:00.000Z"}}', 'row.a.$date: expected a valid time'],
  ['{"a":{"$date":"2027-02-01T10:00:00"}}', 'with its zone'],
  ['{"a":{"$bytes":"not base64!"}}', 'expected base64'],
  ['{"a":1234567890123456769.0}', 'cannot hold 1234567890123456769.0'],
  ['{"a":{"$date":null}}', 'returns null for a time that it cannot read'],
  ['{"a":{"$date":1767225600}}', 'found 1767225600. Convert a Unix time'],
  ['{"a":{"$bigint":null}}', 'found null. For a missing value, write null without $bigint'],
  ['{"_id":{"$oid":"65a1"}}', "row._id.$oid: found MongoDB's Extended JSON"],
  ['{"a":[1,{"$numberLong":"7"}]}', "row.a[1].$numberLong: found MongoDB's"],
  ['{"a":{"$date":{"$numberLong":"-1"}}}', "row.a.$date: found MongoDB's"],
  ['{_id: ObjectId("65a1")}', 'mongoexport'],
  ['{"a":"he said: \'no\', ]","b":NaN}', 'write such a number'],
  ['{"a":[{}\n{}]}', 'a comma or a closing bracket is missing'],
  ['{"a":{"$bytes":"AQI=="}}', 'expected base64'],
  ['{"a":{"$bigint":""}}', 'an integer in quotes'],
  ['{"a":{"$Date":"x"}}', 'or $$ for a name'],
  ['{"__proto__":{}}', 'not allowed as the name'],
  ['{"a":1}\r\n{"a":2}', 'takes one row'],
  ['{“a”:1}', 'typographic ones, such as “ (U+201C)'],
  ['{"a":1}\r\n\x1a', 'delete the character Ctrl-Z (U+001A)'],
  ['{a:1}', 'a shell may have removed'],
  ['\n', 'it is empty'],
])('%j is refused', (given, message) => expect(() => itemFrom(given, 'row.json')).toThrow(message));

it.each([
  '19.90',
  '0.33333333333333333333',
  '1.0e+20',
  '1212092628029698000',
  '1000000000000000000000.00',
  '1234567890123456767.9',
  '-1234567890123456768.0',
])('the number %s is accepted', (given) => expect(parseValue(given, 'row')).toBe(Number(given)));

it('base64 may be broken into lines, as by Postgres', () =>
  expect(parseValue('{"$bytes":"AQID\\nBA=="}', 'row')).toEqual(Uint8Array.of(1, 2, 3, 4)));

it.each([
  '2026-03-04T10:38:41.999837+00:00',
  '2026-03-04 11:38:41.9999+01',
  '2026-03-04T10:38:41.999999999Z',
])('the date %s is cut to milliseconds', (given) =>
  expect(parseValue(`{"$date":"${given}"}`, 'row')).toEqual(new Date('2026-03-04T10:38:41.999Z')),
);

it('harmless spellings are accepted', () => {
  const given =
    '\ufeff{"a":{"a":9007199254740992},"b":"\\"a\\":1e999","c":{"$date":"2027-03-01 00:30+0100"},"d":1.10,"e":-20.0}\r\n';
  expect(parseValue(given, 'row')).toEqual({
    a: { a: 2 ** 53 },
    b: '"a":1e999',
    c: new Date('2027-02-28T23:30Z'),
    d: 1.1,
    e: -20,
  });
});
