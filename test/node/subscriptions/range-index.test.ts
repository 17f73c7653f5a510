import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { RangeIndex, sortedRange } from '../../../src/node/events/range-index.ts';

const key = fc.string({
  unit: fc.constantFrom('\0', 'a', 'b', '\ud7ff', '\ue000', '\uffff', '😀'),
  maxLength: 2,
});
const compare = (a: string, b: string): number => Buffer.compare(Buffer.from(a), Buffer.from(b));

it('the index finds exactly the ranges that contain any of the keys in UTF-8 order, also after deletions', async () => {
  const range = fc.record({ from: key, to: fc.option(key, { nil: undefined }), isDeleted: fc.boolean() });
  await fc.assert(
    fc.property(
      fc.array(range, { maxLength: 40, size: 'max' }),
      fc.array(key, { maxLength: 5 }),
      (ranges, sought) => {
        const index = new RangeIndex<number>();
        const entries = ranges.map((one, at) => index.add(sortedRange(one), at));
        for (const entry of entries) if (ranges[entry.value]?.isDeleted) index.delete(entry);
        const found: number[] = [];
        index.forEachContaining(sought, (at) => found.push(at));
        const expected = ranges.flatMap(({ from, to, isDeleted }, at) =>
          !isDeleted &&
          sought.some((one) => compare(from, one) <= 0 && (to === undefined || compare(one, to) < 0))
            ? [at]
            : [],
        );
        expect(found.sort((a, b) => a - b)).toEqual(expected);
      },
    ),
    { numRuns: 200 },
  );
});
