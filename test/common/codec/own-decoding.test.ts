// `unpackValue` leaves whatever it cannot read to msgpackr, so a comparison of their results misses most of its mistakes.
import { deepStrictEqual } from 'node:assert/strict';
import { Packr, Unpackr } from 'msgpackr';
import { beforeEach, expect, it, vi } from 'vitest';
import { msgpackCodec } from '../../../src/common/codec/command-codec.ts';
import { unpackValue } from '../../../src/common/codec/value-unpacker.ts';

const compact = new Packr({ useRecords: false, variableMapSize: true, moreTypes: true });
const codec = msgpackCodec();
const fields = (count: number) =>
  Object.fromEntries(Array.from({ length: count }, (_, at) => [`f${at}`, at]));

beforeEach(() => {
  vi.spyOn(Unpackr.prototype, 'unpack');
  return () => vi.restoreAllMocks();
});

/** Decodes bytes, and returns whether each call of msgpackr was for a `part` of them or for `all`. */
function decode(bytes: Uint8Array): { value: unknown; delegated: string[] } {
  const unpack = vi.mocked(Unpackr.prototype.unpack).mockClear();
  const value = unpackValue(bytes, false);
  return { value, delegated: unpack.mock.calls.map(([, range]) => (range === undefined ? 'all' : 'part')) };
}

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
  ['sets', [new Set(), new Set(['a', new Set([1])])]],
])('%s of every size are decoded without msgpackr', (_, values) => {
  for (const value of [...values, values, [0.3]])
    for (const encoder of [codec, compact])
      deepStrictEqual(decode(encoder.encode(value)), { value, delegated: [] });
});

it('msgpackr gets a date, a typed array or a bigint once, and without the strings around it', () => {
  for (const part of [new Date(0), new Date(1), new Date(-1), Int16Array.of(1), 2n ** 70n]) {
    const value = ['a', part, 'b', part];
    expect(decode(codec.encode(value))).toEqual({ value, delegated: ['part', 'part'] });
  }
});

it.each([
  ['arrays', '91'],
  ['objects', '81a161'],
])('the deepest %s are decoded without msgpackr', (_, level) => {
  expect(decode(Buffer.from(`${level.repeat(1000)}00`, 'hex')).delegated).toEqual([]);
});

it("msgpackr does not get an error's cause, in which it would enlarge objects", () => {
  const value = new TypeError('outer', { cause: [new Error('inner'), { 1000: 'the cause' }] });
  expect(decode(codec.encode(value)).value).toEqual(value);
  const given = vi.mocked(Unpackr.prototype.unpack).mock.calls.map(([bytes]) => String(bytes));
  expect([given.length, given.join().includes('the cause')]).toEqual([2, false]);
});

it.each([
  ['a number as a key', '810102'],
  ['nil as a key', '81c002'],
  ['the key __proto__', `81a9${Buffer.from('__proto__').toString('hex')}80`],
  ['a long string with a byte order mark', `d967efbbbf${'61'.repeat(100)}`],
  ['a set without an array', 'd47300a161'],
])('msgpackr takes over at %s, unless the bytes are untrusted', (_, hex) => {
  expect(decode(Buffer.from(hex, 'hex')).delegated).toEqual(['all']);
  expect(() => unpackValue(Buffer.from(hex, 'hex'), true)).toThrow('not one that the default codec writes');
});

it.each([
  ['have a surplus', '0101'],
  ['end within a string', 'a261'],
  ['end within an error', 'd4650093'],
  ['claim more items than they have bytes', 'ddffffffff'],
  ['have an unknown extension', 'd40100'],
])('untrusted bytes that %s never reach msgpackr, and do not affect the next value', (_, hex) => {
  expect(() => unpackValue(Buffer.from(hex, 'hex'), true)).toThrow(RangeError);
  expect(Unpackr.prototype.unpack).not.toHaveBeenCalled();
  expect(decode(codec.encode(new Date(1))).value).toEqual(new Date(1));
});

it('a short string that is not UTF-8 gets a replacement character', () => {
  expect(decode(Uint8Array.of(0xa1, 0x80)).value).toBe('\uFFFD');
});

it('recent keys and short ASCII strings need no call into Node.js', () => {
  const bytes = codec.encode({ id: 'a'.repeat(20), to: 'b', name: '' });
  decode(bytes);
  const conversions = vi.spyOn(Buffer.prototype, 'toString');
  decode(bytes);
  expect(conversions).not.toHaveBeenCalled();
});
