import { deepStrictEqual } from 'node:assert/strict';
import { Packr } from 'msgpackr';
import { expect, it, onTestFinished, vi } from 'vitest';
import { msgpackCodec } from '../../../src/common/codec/command-codec.ts';
import { unpackValue } from '../../../src/common/codec/value-unpacker.ts';

const compact = new Packr({ useRecords: false, variableMapSize: true, moreTypes: true });
const codec = msgpackCodec();
const fields = (count: number) =>
  Object.fromEntries(Array.from({ length: count }, (_, at) => [`f${at}`, at]));

const decode = (bytes: Uint8Array) => unpackValue(bytes, false);

it.each([
  ['constants', [null, undefined, true, false]],
  ['numbers', [0, 127, 128, 256, 65_536, -1, -32, -33, -129, -32_769, 0.1, 2n ** 63n, -1n]],
  [
    'strings',
    [0, 1, 20, 21, 31, 32, 256, 65_536].flatMap((length) => ['a'.repeat(length), 'é'.repeat(length)]),
  ],
  ['bytes', [0, 256, 4093, 4094, 65_536].map((length) => Buffer.alloc(length, 7))],
  ['arrays', [0, 15, 16, 1000].map((length) => Array(length).fill(0.1))],
  ['objects', [0, 15, 16, 2000].map(fields)],
  ['keys', ['', 'a', 'é', 'a'.repeat(31), 'a'.repeat(32)].map((key) => ({ [key]: { [key]: 1 } }))],
  ['dates', [0, 1, -1, 2 ** 32 * 1000, 8.64e15, -8.64e15].map((ms) => new Date(ms))],
  [
    'bigints',
    [64n, 70n, 127n, 128n, 100_000n].flatMap((bits) => [2n ** bits, -(2n ** bits), 2n ** bits - 1n]),
  ],
  [
    'typed arrays',
    [Int16Array.of(1), new Float64Array(100), new ArrayBuffer(3), new DataView(new ArrayBuffer(0))],
  ],
  ['errors', [new TypeError('outer', { cause: [new Error('inner', { cause: 1 }), { 1000: 'a' }] })]],
  ['sets', [new Set(), new Set(['a', new Set([1])])]],
])('%s of every size are decoded unchanged', (_, values) => {
  for (const value of [...values, values, [0.3]])
    for (const encoder of [codec, compact]) deepStrictEqual(decode(encoder.encode(value)), value);
});

it.each([
  ['arrays', '91'],
  ['objects', '81a161'],
])('untrusted %s may be nested 1,000 levels deep, and those of an old entry deeper', (_, level) => {
  const nested = (depth: number) => Buffer.from(`${level.repeat(depth)}00`, 'hex');
  expect(codec.encode(unpackValue(nested(1000), true))).toBeInstanceOf(Buffer);
  expect(() => unpackValue(nested(1001), true)).toThrow('nested more than 1000 levels');
  expect(JSON.stringify(decode(nested(1500))).match(/[[{]/g)).toHaveLength(1500);
});

it.each([
  ['a number as a key', '810102', { 1: 2 }],
  ['nil as a key', '81c002', { null: 2 }],
  ['the key __proto__', `81a9${Buffer.from('__proto__').toString('hex')}80`, { __proto_: {} }],
  ['a long string with a byte order mark', `d967efbbbf${'61'.repeat(100)}`, `\uFEFF${'a'.repeat(100)}`],
  ['a number as the message of an error', 'd4650093a54572726f720701', new Error('7', { cause: 1 })],
])('an old entry can have %s, and untrusted bytes cannot', (_, hex, value) => {
  deepStrictEqual(decode(Buffer.from(hex, 'hex')), value);
  expect(() => unpackValue(Buffer.from(hex, 'hex'), true)).toThrow('not one that the default codec writes');
});

it('an AggregateError of an old entry decodes as it first did', () => {
  const error = decode(compact.encode(new AggregateError([1], 'no')));
  expect(error).toBeInstanceOf(AggregateError);
  expect(error).toMatchObject({ message: '[object Object]', errors: ['n', 'o'] });
});

it.each([
  ['have a surplus', '0101'],
  ['end within a string', 'a261'],
  ['end within an error', 'd4650093'],
  ['claim more items than they have bytes', 'ddffffffff'],
  ['have an unknown extension', 'd40100'],
  ['have an empty bigint', 'c70042'],
  ['have an unknown binary type', 'd4740b'],
  ['have a set without an array', 'd47300a161'],
])('untrusted bytes that %s are refused, and do not affect the next value', (_, hex) => {
  expect(() => unpackValue(Buffer.from(hex, 'hex'), true)).toThrow(RangeError);
  expect(decode(codec.encode(new Date(1)))).toEqual(new Date(1));
});

it('a short string that is not UTF-8 gets a replacement character', () => {
  expect(decode(Uint8Array.of(0xa1, 0x80))).toBe('\uFFFD');
});

it('recent keys and short ASCII strings need no call into Node.js', () => {
  const bytes = codec.encode({ id: 'a'.repeat(20), to: 'b', name: '' });
  decode(bytes);
  const conversions = vi.spyOn(Buffer.prototype, 'toString');
  onTestFinished(() => conversions.mockRestore());
  decode(bytes);
  expect(conversions).not.toHaveBeenCalled();
});
