import { expect, it } from 'vitest';
import { logMemory, SMALL_BYTES_MAX } from '../../../src/common/codec/log-memory.ts';

it('shared buffers double up to 16 KiB, and a large value has its own', () => {
  const allocate = logMemory();
  const buffers = new Set(Array.from({ length: 46 }, () => allocate(SMALL_BYTES_MAX).buffer));
  expect([...buffers].map(({ byteLength }) => byteLength / 1024)).toEqual([2, 4, 8, 16, 16]);
  expect(allocate(SMALL_BYTES_MAX + 1).buffer.byteLength).toBe(SMALL_BYTES_MAX + 1);
});

it.each([
  [0, 0],
  [1, 4],
  [3, 12],
  [10_000, 4096],
])('after %i dropped values, the next %i get buffers of their own', (dropped, separate) => {
  const allocate = logMemory(() => dropped);
  const values = Array.from({ length: separate + 1 }, () => allocate(8));
  expect(values.findIndex(({ buffer }) => buffer.byteLength > 8)).toBe(separate);
});
