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

it('msgpackr gets a date, a pattern or an error once, and without the strings around it', () => {
  const error = new Error('outer', { cause: [new Error('inner'), new Date(1)] });
  for (const part of [new Date(0), new Date(1), new Date(-1), Int16Array.of(1), 2n ** 70n, /a/g, error]) {
    const value = ['a', part, 'b', part];
    expect(decode(codec.encode(value))).toEqual({ value, delegated: ['part', 'part'] });
  }
});

it.each([
  ['arrays', '91'],
  ['objects', '81a161'],
])('msgpackr takes over beyond 100 levels of %s', (_, level) => {
  expect(decode(Buffer.from(`${level.repeat(100)}00`, 'hex')).delegated).toEqual([]);
  expect(decode(Buffer.from(`${level.repeat(101)}00`, 'hex')).delegated).toEqual(['all']);
});

it.each([
  ['a 32-bit float', 'ca00000000'],
  ['a number as a key', '810102'],
  ['nil as a key', '81c002'],
  ['the key __proto__', `81a9${Buffer.from('__proto__').toString('hex')}80`],
  ['a long string with a byte order mark', `d967efbbbf${'61'.repeat(100)}`],
  ['a set without an array', 'd47300a161'],
])('msgpackr takes over at %s', (_, hex) => {
  expect(decode(Buffer.from(hex, 'hex')).delegated).toEqual(['all']);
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
