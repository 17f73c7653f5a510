import { deepStrictEqual } from 'node:assert/strict';
import { encodeItems } from 'kontiki';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { decodeRow, glanceAtRow } from '../../src/definition/tables/row-reader.ts';
import {
  encodeRow,
  hashData,
  hashOf,
  itemOf,
  ROW_BYTES_MAX,
} from '../../src/definition/tables/row-writer.ts';
import { sortKey } from '../../src/definition/tables/sort-key.ts';

const hexOf = (text: string): string => Buffer.from(text, 'latin1').toString('hex');

function expectExact(value: unknown): void {
  const row = encodeRow(value);
  const [, frame] = encodeItems([value]);
  expect(hexOf(itemOf(row))).toBe(Buffer.from(frame.subarray(4)).toString('hex'));
  expect(hashOf(row)).toBe(hashData(value));
  deepStrictEqual(decodeRow(row), value);
  const around = encodeRow({ before: 'é', skipped: value, after: 1 });
  if (around !== null) deepStrictEqual(glanceAtRow(around, 'skipped'), { before: 'é', after: 1 });
}

describe('a row', () => {
  const oversized = Buffer.alloc(2 * ROW_BYTES_MAX);

  it('is exact on both sides of each limit of the encoding', () => {
    for (const count of [-1, -0, 0, 127, 128, 16_383, 16_384, 2 ** 31 - 1, 2 ** 31]) expectExact(count);
    for (const length of [0, 1, 12, 13, 48, 49, 127, 128, 256])
      for (const unit of ['a', '\x7f', '\x80']) {
        const text = unit.repeat(length);
        expectExact([{ [text]: text }, { [text]: 1 }]);
      }
  });

  it('keeps apart names that differ only in the middle, or only in their encoding', () => {
    expectExact([{ axb: 1 }, { ayb: 2 }, { axb: 3 }, { 'Ã©': 4 }, { é: 5 }]);
  });

  it('has the same bytes for every NaN', () => {
    const negative = Buffer.from('fff8000000000001', 'hex').readDoubleBE();
    // The writer's buffer must not hold the expected bytes from an earlier row.
    encodeRow(0.1);
    expect(hexOf(itemOf(encodeRow(negative))).slice(2)).toBe('7ff8000000000000');
  });

  it.each([
    ['a date', new Date(-1)],
    ['a short string', 'a'.repeat(18)],
    ['a string beyond ASCII', 'é'.repeat(60)],
    ['bytes', Buffer.alloc(18, 1)],
  ])("is exact if %s meets the end of the writer's first 4 KiB", (_, last) => {
    for (const before of [4066, 4070, 4076, 4086]) {
      // This returns the writer to its first size.
      encodeRow(oversized);
      expectExact([Buffer.alloc(before, 2), last]);
    }
  });

  it.each([
    ['encoded', encodeRow],
    ['hashed', hashData],
  ])('that is %s reuses the buffer of earlier rows, unless one was far too large', (_, write) => {
    const row = Buffer.alloc(10_000);
    write(oversized);
    const allocations = vi.spyOn(Buffer, 'allocUnsafeSlow');
    onTestFinished(() => allocations.mockRestore());
    write(row);
    expect(allocations).toHaveBeenCalled();
    allocations.mockClear();
    write(row);
    expect(allocations).not.toHaveBeenCalled();
  });
});

describe('a sort key', () => {
  it.each([
    [0, '018000000000000000'],
    [-0, '018000000000000000'],
    [1, '01bff0000000000000'],
    [-1, '01400fffffffffffff'],
    ['a', '026100'],
    [['a'], '026100'],
    ['a\0b', '026100ff6200'],
    ['\x7f\x80', '027fc28000'],
    [[-1, ''], '01400fffffffffffff0200'],
  ])('of %j is %s, and in an index the key of the row follows it', (key, hex) => {
    expect(hexOf(sortKey(key))).toBe(hex);
    expect(hexOf(sortKey(key, 'r'))).toBe(`${hex}0072`);
  });

  it('in an index may have any length', () => {
    const rowKey = 'r'.repeat(1000);
    expect(hexOf(sortKey('€'.repeat(1300), rowKey))).toBe(`02${'e282ac'.repeat(1300)}0000${hexOf(rowKey)}`);
    expect(sortKey(Array(500).fill(1), rowKey)).toHaveLength(500 * 9 + 1001);
  });

  it('exists only for strings, numbers and flat lists of those', () => {
    for (const key of [Number.NaN, null, true, 1n, ['a', [1]]]) expect(sortKey(key)).toBeNull();
  });
});
