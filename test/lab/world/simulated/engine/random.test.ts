import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { checkRange, SimulatedRandom } from '../../../../../lab/worlds/world/simulated/engine/random.ts';

const samples = (random: SimulatedRandom, count = 20): number[] =>
  Array.from({ length: count }, () => random.integer(0, 1_000_000));

describe('seeded randomness', () => {
  it('produces the same values for the same seed and stream, on every platform', () => {
    const random = SimulatedRandom.fromSeed(7).stream('network');
    expect(samples(random, 5)).toEqual(samples(SimulatedRandom.fromSeed(7).stream('network'), 5));
    expect(samples(SimulatedRandom.fromSeed(7), 3)).toEqual(GOLDEN);
  });

  it('produces different values for a different seed, stream name or stream path', () => {
    const seven = SimulatedRandom.fromSeed(7);
    const streams = [
      seven,
      SimulatedRandom.fromSeed(8),
      SimulatedRandom.fromSeed(-7),
      seven.stream('a'),
      seven.stream('b'),
      seven.stream('a').stream('b'),
    ];
    const seen = new Set(streams.map((stream) => samples(stream).join()));
    expect(seen.size).toBe(streams.length);
  });

  it('gives each stream values that do not depend on the use of its parent or siblings', () => {
    const quiet = SimulatedRandom.fromSeed(1).stream('disk');
    const busy = SimulatedRandom.fromSeed(1);
    samples(busy);
    samples(busy.stream('network'));
    expect(samples(busy.stream('disk'))).toEqual(samples(quiet));
  });

  it('keeps integers within their range, and includes both ends of a duration range', async () => {
    await fc.assert(
      fc.property(
        fc.integer(),
        fc.integer({ min: -(2 ** 45), max: 2 ** 45 }),
        fc.integer({ min: 1, max: 2 ** 45 }),
        (seed, from, width) => {
          const random = SimulatedRandom.fromSeed(seed);
          for (let i = 0; i < 10; i++) {
            const value = random.integer(from, from + width);
            expect(Number.isSafeInteger(value)).toBe(true);
            expect(value).toBeGreaterThanOrEqual(from);
            expect(value).toBeLessThan(from + width);
          }
        },
      ),
    );
    const ends = new Set(sampleDurations());
    expect([...ends].sort()).toEqual([5, 6]);
  });

  it('chance() is never true at 0 per mille, always at 1000, and about half the time at 500', () => {
    const random = SimulatedRandom.fromSeed(3);
    const trueCount = (perMille: number): number =>
      Array.from({ length: 1000 }, () => random.chance(perMille)).filter(Boolean).length;
    expect(trueCount(0)).toBe(0);
    expect(trueCount(1000)).toBe(1000);
    expect(trueCount(500)).toBeGreaterThan(400);
    expect(trueCount(500)).toBeLessThan(600);
  });

  it('returns the requested number of bytes, covering all byte values', () => {
    const bytes = SimulatedRandom.fromSeed(4).bytes(10_000);
    expect(bytes).toHaveLength(10_000);
    expect(new Set(bytes).size).toBe(256);
    expect(SimulatedRandom.fromSeed(4).bytes(0)).toHaveLength(0);
  });

  it('refuses invalid seeds and ranges with a descriptive error', () => {
    const random = SimulatedRandom.fromSeed(1);
    for (const seed of [0.5, Number.NaN, Number.POSITIVE_INFINITY, 2 ** 53]) {
      expect(() => SimulatedRandom.fromSeed(seed)).toThrow(/safe integer/);
    }
    for (const [from, to] of [
      [1, 1],
      [2, 1],
      [0.5, 2],
      [0, Number.NaN],
    ] as const) {
      expect(() => random.integer(from, to)).toThrow(/from < to/);
    }
    expect(() => checkRange({ fromUs: 2, toUs: 1 }, 'the latency')).toThrow(/the latency must be .* 2\.\.1/);
    expect(() => checkRange({ fromUs: -1, toUs: 1 }, 'the latency')).toThrow(RangeError);
    expect(checkRange({ fromUs: 0, toUs: 0 }, 'the latency')).toEqual({ fromUs: 0, toUs: 0 });
  });
});

function sampleDurations(): number[] {
  const random = SimulatedRandom.fromSeed(2);
  return Array.from({ length: 60 }, () => random.duration({ fromUs: 5, toUs: 6 }));
}

/** The expected first values for seed 7. If they change, every recorded seed replays a different run. */
const GOLDEN = [460773, 905178, 315197];
