import { expect, it } from 'vitest';
import { parseSize, sizeExpected, sizePattern } from '../../../../lab/model/scenario/values/sizes.ts';

it.each([
  ['0B', 0],
  ['4096B', 4096],
  ['256KiB', 262_144],
  [' 2MiB ', 2_097_152],
  ['0', 0],
  ['1.5MiB', 1_572_864],
  ['1 MiB', 1_048_576],
  ['1MB', 1_000_000],
  ['.5kb', 500],
  ['1kib', 1024],
  ['10GB', 1e10],
])('%s is %i bytes', (text, bytes) => {
  expect(parseSize(text)).toEqual({ ok: true, value: bytes });
  expect(new RegExp(sizePattern).test(text.trim())).toBe(true);
});

it.each(['', '4096', '1M', '1iB', '1,5MB', '1Mbit', '-1B'])('%j is not a valid size', (text) => {
  expect(parseSize(text)).toEqual({ ok: false, expected: sizeExpected });
  expect(new RegExp(sizePattern).test(text)).toBe(false);
});

it.each([
  ['10Mb', 'a size in bytes, such as 10MB; a lower-case b can mean bits'],
  ['0.1KiB', 'a whole number of bytes'],
  ['999999999999GB', 'a size of less than 8,388,608GiB'],
])('%j is refused with its cause', (text, expected) => {
  expect(parseSize(text)).toEqual({ ok: false, expected });
});
