import fc from 'fast-check';
import { expect, it } from 'vitest';
import { msgpackCodec } from '../../../src/common/codec/command-codec.ts';
import { decodedSize } from '../../../src/common/codec/decoded-size.ts';
import { checkPacked } from '../../../src/common/codec/packed-check.ts';
import { ordinary } from './shapes.mjs';

const sizeOf = (value: unknown) => decodedSize(msgpackCodec().encode(value));

function throws(work: () => unknown): boolean {
  try {
    work();
    return false;
  } catch (error) {
    expect(error).toBeInstanceOf(RangeError);
    return true;
  }
}

it('refuses exactly the bytes that the codec refuses as untrusted input', () => {
  const byte = fc.oneof(
    fc.integer({ min: 0, max: 3 }),
    fc.integer({ min: 0x80, max: 0xff }),
    fc.constantFrom(0x65, 0x73, 0x74, 0x78, 0xd4),
  );
  fc.assert(
    fc.property(fc.array(byte, { maxLength: 8 }), (values) => {
      const bytes = Uint8Array.from(values);
      expect(throws(() => decodedSize(bytes))).toBe(throws(() => checkPacked(bytes)));
    }),
    { numRuns: 3000 },
  );
});

it.each([
  ['ASCII', 'x'.repeat(1e6), 1e6],
  ['two-byte characters', '語'.repeat(1e6), 2e6],
  ['emoji', '🙂'.repeat(1e6), 4e6],
  ['a buffer', Buffer.alloc(1e6), 0],
  ['a typed array', new Float64Array(1e6), 0],
])('a large value of %s counts only what V8 keeps in its heap', (_, value, bytes) => {
  expect(sizeOf(value).bytes - bytes).toBeGreaterThan(0);
  expect(sizeOf(value).bytes - bytes).toBeLessThan(300);
});

it('only the empty room of objects with numeric keys counts as sparse', () => {
  const months = Object.fromEntries(Array.from({ length: 12 }, (_, at) => [at + 1, 0]));
  expect([months, { 2024: 1, 2025: 1 }, { a: [1, 2] }].map((value) => sizeOf(value).sparseBytes)).toEqual([
    0, 0, 0,
  ]);
  expect(sizeOf({ 200: 1, 404: 1 }).sparseBytes).toBeGreaterThan(4000);
});

it('stops at the bound, before it has read the rest', () => {
  const truncated = ordinary.pairs(1000).subarray(0, -1);
  expect(decodedSize(truncated, 10_000).bytes).toBeGreaterThan(10_000);
  expect(() => decodedSize(truncated)).toThrow('truncated');
});
