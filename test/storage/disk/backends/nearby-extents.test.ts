import { expect, test } from 'vitest';
import { nearbyExtents } from '../../../../src/storage/disk/backends/nearby-extents.ts';

const KIB = 1024;
const [one, other] = [{}, {}];
const at = (offset: number, length: number, segment = one) => ({ segment, offset, length });

test.each([
  ['none', [], 0],
  ['neighbours', [at(5, 10), at(15, 10), at(25, 10)], 3],
  ['blocks 64 KiB apart', [at(0, 10), at(10 + 64 * KIB, 10)], 2],
  ['not blocks more than 64 KiB apart', [at(0, 10), at(11 + 64 * KIB, 10)], 1],
  ['not a block in another segment', [at(0, 10), at(10, 10), at(20, 10, other)], 2],
  ['not a block at a lower offset', [at(20, 10), at(0, 10)], 1],
  ['at most 1 MiB in total', [at(9, 512 * KIB), at(9 + 512 * KIB, 512 * KIB), at(9 + 1024 * KIB, 1)], 2],
])(
  'log blocks are combined into one disk read only if they follow each other closely in one segment file (combined: %s)',
  (_, extents, count) => {
    expect(nearbyExtents(extents)).toEqual(extents.slice(0, count));
  },
);
