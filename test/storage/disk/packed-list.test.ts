import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { PackedList, type RowFormat } from '../../../src/storage/disk/packed-list.ts';

const pairs: RowFormat<readonly unknown[]> = {
  width: 2,
  write: (pair) => pair,
  read: (next) => [next(), next()],
};
const nearLimit = fc.integer({ min: -2, max: 2 }).map((distance) => 2 ** 30 + distance);
const value = fc.oneof(fc.nat(2), nearLimit, fc.maxSafeInteger(), fc.constantFrom(0.5, 'a', null, true, {}));
const change = fc.tuple(fc.nat(), fc.nat(3), fc.array(fc.tuple(value, value), { maxLength: 4 }));

test('a packed list holds what an array holds after the same changes', async () => {
  const property = fc.property(fc.array(change), (changes) => {
    const list = new PackedList(pairs);
    const array: unknown[][] = [];
    for (const [at, count, items] of changes) {
      const from = at % (array.length + 1);
      list.replace(from, from + array.splice(from, count, ...items).length, items);
      expect([...list]).toEqual(array);
      expect([list.at(-1), list.at(array.length)]).toEqual([array.at(-1), undefined]);
    }
  });
  await fc.assert(property, { seed: 1 });
});
