import { expect, test } from 'vitest';
import { nearbyExtents } from '../../../../src/storage/disk/backends/nearby-extents.ts';

const KIB = 1024;
const [one, other] = [{}, {}];
const at = (offset: number, length: number, container = one) => ({ container, offset, length });

test.each([
  ['none', [], []],
  ['neighbours', [at(5, 10), at(15, 10), at(25, 10)], [30]],
  ['a block after a gap of twice its length', [at(0, 10), at(30, 10)], [40]],
  ['not a block after a longer gap', [at(0, 10), at(31, 10), at(41, 10)], [10, 20]],
  ['large blocks 64 KiB apart', [at(0, 10), at(10 + 64 * KIB, 64 * KIB)], [10 + 128 * KIB]],
  ['not blocks more than 64 KiB apart', [at(0, 10), at(11 + 64 * KIB, 64 * KIB)], [10, 64 * KIB]],
  ['not a block in another segment', [at(0, 10), at(10, 10), at(20, 10, other)], [20, 10]],
  ['not a block at a lower offset', [at(20, 10), at(0, 10)], [10, 10]],
  [
    'at most 1 MiB in total',
    [at(9, 512 * KIB), at(9 + 512 * KIB, 512 * KIB), at(9 + 1024 * KIB, 1)],
    [1024 * KIB, 1],
  ],
])(
  'log blocks are combined into one disk read only if they follow each other closely in one segment file (combined: %s)',
  (_, extents, lengths) => {
    const reads = nearbyExtents(extents);
    expect(reads.map(({ span }) => span.length)).toEqual(lengths);
    expect(reads.flatMap(({ parts }) => parts)).toEqual(extents);
  },
);
