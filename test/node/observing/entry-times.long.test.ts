import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { Histogram } from '../../../src/metrics/histogram.ts';
import { EntryTimes } from '../../../src/node/base/entry-times.ts';

type Batch = Parameters<EntryTimes['begin']>[0];

const batch = (from: number, to: number, term: number, since: number): Batch => ({
  from,
  to,
  term,
  count: to - from + 1,
  since,
});

function setUp() {
  const histogram = new Histogram();
  return {
    histogram,
    times: new EntryTimes(histogram),
    measured: () => [histogram.value().count, histogram.value().sum],
  };
}

const always = (term: number) => (): number => term;

describe('log entries whose latency is being measured for a histogram (EntryTimes)', () => {
  it('have their latency recorded per batch, once the last entry of the batch completes', () => {
    const { times, measured } = setUp();
    times.begin(batch(1, 4, 1, 1000));
    times.reach(3, 2000, always(1));
    expect(measured()).toEqual([0, 0]);
    times.reach(4, 3000, always(1));
    expect(measured()).toEqual([4, 8]);
    times.reach(9, 9000, always(1));
    expect(measured()).toEqual([4, 8]);
  });

  it('add as many samples to the histogram as the `count` field of their batch specifies', () => {
    const { times, measured } = setUp();
    times.begin({ ...batch(1, 4, 1, 0), count: 3 });
    times.reach(4, 1000, always(1));
    expect(measured()).toEqual([3, 3]);
  });

  it('are dropped if they were overwritten or the log has no term for them', () => {
    const { times, measured } = setUp();
    times.begin(batch(1, 2, 1, 0));
    times.begin(batch(3, 4, 1, 0));
    times.reach(2, 1000, always(2));
    times.reach(4, 1000, () => null);
    expect([...measured(), times.waiting]).toEqual([0, 0, 0]);
  });

  it('are measured without checking whether they were overwritten if no function to look up terms is given', () => {
    const { times, measured } = setUp();
    times.begin(batch(1, 2, 1, 0));
    times.reach(2, 500, null);
    expect(measured()).toEqual([2, 1]);
  });

  it('are dropped when a new batch overlaps them, while earlier batches are kept', () => {
    const { times, measured } = setUp();
    times.begin(batch(1, 2, 1, 0));
    times.begin(batch(3, 5, 1, 0));
    times.begin(batch(6, 9, 1, 0));
    // This replica leads a later term and overwrites entry 5 and everything after it.
    times.begin(batch(5, 5, 3, 1000));
    expect(times.waiting).toBe(2);
    times.reach(5, 2000, (index) => (index < 5 ? 1 : 3));
    expect(measured()).toEqual([3, 2 * 2 + 1]);
  });

  it('use bounded memory however many are waiting, and keep the histogram count and sum exact', () => {
    const { times, histogram } = setUp();
    const many = 100_000;
    let sum = 0;
    for (let index = 1; index <= many; index += 1) {
      times.begin(batch(index, index, 1, index));
      sum += (many - index) / 1000;
      expect(times.waiting).toBeLessThanOrEqual(256);
    }
    // No entry is measured before it is reached, even in a merged slot.
    for (let index = 1; index <= 2_000; index += 1) {
      times.reach(index, many, always(1));
      expect(histogram.value().count).toBeLessThanOrEqual(index);
    }
    times.reach(many, many, always(1));
    expect(times.waiting).toBe(0);
    expect(histogram.value().count).toBe(many);
    expect(histogram.value().sum).toBeCloseTo(sum, 3);
  });

  it('lose their oldest batch when the fixed-size buffer is full and no two batches can be merged, because their terms differ', () => {
    const { times, measured } = setUp();
    for (let index = 1; index <= 257; index += 1) times.begin(batch(index, index, index, 0));
    expect(times.waiting).toBe(256);
    times.reach(257, 1000, (index) => index);
    expect(measured()).toEqual([256, 256]);
  });

  it('give the same measurements as a naive reference implementation without a memory bound', async () => {
    const steps = fc.array(
      fc.record({
        size: fc.integer({ min: 1, max: 5 }),
        /** The number of entries at the end of the log that the next batch overwrites. */
        overwritten: fc.oneof({ weight: 4, arbitrary: fc.constant(0) }, fc.integer({ min: 0, max: 8 })),
        reach: fc.integer({ min: 0, max: 12 }),
      }),
      { maxLength: 60 },
    );
    await fc.assert(
      fc.property(steps, (all) => {
        const { times, histogram } = setUp();
        let waiting: Batch[] = [];
        const expected = { count: 0, sum: 0 };
        let last = 0;
        let reached = 0;
        let term = 1;
        for (const [position, { size, overwritten, reach }] of all.entries()) {
          const from = Math.max(reached, last - overwritten) + 1;
          if (from <= last) term += 1;
          last = from + size - 1;
          const next = batch(from, last, term, position * 10);
          waiting = [...waiting.filter(({ to }) => to < from), next];
          times.begin(next);
          reached = Math.min(last, reached + reach);
          const now = position * 10 + 5;
          for (const one of waiting.filter(({ to }) => to <= reached)) {
            expected.count += one.count;
            expected.sum += ((now - one.since) / 1000) * one.count;
          }
          waiting = waiting.filter(({ to }) => to > reached);
          // The remaining batches were not overwritten, so no term check is needed.
          times.reach(reached, now, null);
        }
        expect(times.waiting).toBe(waiting.length);
        expect(histogram.value().count).toBe(expected.count);
        expect(histogram.value().sum).toBeCloseTo(expected.sum, 6);
      }),
      { numRuns: 300 },
    );
  });
});
