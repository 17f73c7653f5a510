import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { ExpiryQueue } from '../../src/definition/tables/expiry-queue.ts';

type Entry = readonly [time: number, key: string];

const byExpiry = (a: Entry, b: Entry): number => a[0] - b[0] || (a[1] < b[1] ? -1 : 1);

function drain(queue: ExpiryQueue): Entry[] {
  const entries: Entry[] = [];
  for (let key = queue.firstKey; key !== undefined; key = queue.firstKey) {
    entries.push([queue.firstTime, key]);
    queue.delete(queue.firstTime, key);
  }
  expect(queue.firstTime).toBe(Number.POSITIVE_INFINITY);
  return entries;
}

it('a queue and each of its clones give their own entries by time and then by key, in any order of changes', async () => {
  const step = fc.record({
    on: fc.nat(),
    clones: fc.nat(9).map((number) => number === 0),
    time: fc.oneof(fc.nat(5), fc.constant(2 ** 40)),
    key: fc.string({ unit: fc.constantFrom('a', 'b', '\xff'), maxLength: 3 }),
  });
  const property = (
    entriesMax: number,
    steps: { on: number; clones: boolean; time: number; key: string }[],
  ) => {
    const pairs = [{ queue: new ExpiryQueue(entriesMax), model: new Map<string, number>() }];
    for (const { on, clones, time, key } of steps) {
      const { queue, model } = pairs[on % pairs.length];
      if (clones) pairs.push({ queue: queue.clone(), model: new Map(model) });
      const earlier = model.get(key);
      if (earlier === undefined) queue.add(time, key);
      else queue.delete(earlier, key);
      if (!model.delete(key)) model.set(key, time);
    }
    for (const { queue, model } of pairs)
      expect(drain(queue)).toEqual([...model].map(([key, time]) => [time, key] as const).sort(byExpiry));
  };
  await fc.assert(
    fc.property(fc.integer({ min: 1, max: 5 }), fc.array(step, { maxLength: 200, size: 'max' }), property),
  );
});
