import { expect, it, vi } from 'vitest';
import { backoffMs } from '../../src/platform/backoff.ts';

it('a backoff doubles up to its limit', () => {
  const delays = [0, 1, 2, 3, 5000].map((failures) => backoffMs({ fromMs: 50, toMs: 300 }, failures));
  expect(delays).toEqual([50, 100, 200, 300, 300]);
});

it.each([
  ['equal', 50, 101],
  ['full', 1, 102],
  ['centered', 50, 150],
  ['added', 100, 200],
] as const)('%s jitter draws a delay of 100 ms from [%d, %d)', (jitter, from, to) => {
  const random = { integer: vi.fn(() => 77), bytes: vi.fn() };
  expect(backoffMs({ fromMs: 50, toMs: 300, jitter }, 1, random)).toBe(77);
  expect(random.integer.mock.calls).toEqual([[from, to]]);
});
