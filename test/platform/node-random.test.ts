import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { nodeRandom } from '../../src/platform/system/node-random.ts';

const random = nodeRandom();
const safe = fc.maxSafeInteger();

describe('nodeRandom', () => {
  it('returns integers within the bounds, even for very wide or negative ranges', async () => {
    await fc.assert(
      fc.property(safe, safe, (a, b) => {
        fc.pre(a !== b);
        const from = Math.min(a, b);
        const to = Math.max(a, b);
        const value = random.integer(from, to);
        expect(Number.isSafeInteger(value)).toBe(true);
        expect(value).toBeGreaterThanOrEqual(from);
        expect(value).toBeLessThan(to);
      }),
      { numRuns: 1000 },
    );
  });

  it('returns the only value of a single-value range', () => {
    expect(random.integer(7, 8)).toBe(7);
    expect(random.integer(Number.MIN_SAFE_INTEGER, Number.MIN_SAFE_INTEGER + 1)).toBe(
      Number.MIN_SAFE_INTEGER,
    );
  });

  it('returns each value of a small range about equally often', () => {
    const counts = [0, 0, 0, 0, 0, 0, 0];
    for (let i = 0; i < 70_000; i += 1) {
      const value = random.integer(0, counts.length);
      counts[value] = (counts[value] ?? 0) + 1;
    }
    // Each count has mean 10,000 and standard deviation 93. An error of eight deviations occurs once in 10^14
    // runs.
    for (const count of counts) expect(Math.abs(count - 10_000)).toBeLessThan(750);
  });

  it('refuses an empty range, and bounds that are not safe integers', () => {
    for (const [from, to] of [
      [5, 5],
      [6, 5],
      [0.5, 2],
      [0, 2 ** 53],
      [Number.NaN, 1],
    ] as const) {
      expect(() => random.integer(from, to), `${from}..${to}`).toThrow(
        /requires safe integers with from < to/,
      );
    }
  });

  it('returns the requested number of bytes, different on each call', () => {
    expect(random.bytes(0).length).toBe(0);
    const [a, b] = [random.bytes(16), random.bytes(16)];
    expect(a.length).toBe(16);
    expect([...a]).not.toEqual([...b]);
  });
});
