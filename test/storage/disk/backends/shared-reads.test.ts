import { expect, test } from 'vitest';
import { SharedReads } from '../../../../src/storage/disk/backends/shared-reads.ts';

const KIB = 1024;
const [one, other] = [1, 2].map((step) =>
  Buffer.alloc(
    2048 * KIB,
    Uint8Array.from({ length: 251 }, (_, at) => at * step),
  ),
);
const at = (offset, length, container = one) => ({ container, offset, length });
const bytesAt = ({ container, offset, length }) => container.subarray(offset, offset + length);

function reader(read = async (span) => bytesAt(span)) {
  const lengths = [];
  const reads = new SharedReads((span) => {
    lengths.push(span.length);
    return read(span);
  });
  return { lengths, fetch: (blocks) => reads.fetch(blocks) };
}

test.each([
  ['none', [], []],
  ['neighbours, in any order', [at(25, 10), at(5, 10), at(15, 10)], [30]],
  ['a block that is wanted twice', [at(5, 10), at(5, 10)], [10]],
  ['small blocks 64 KiB apart', [at(0, 10), at(10 + 64 * KIB, 10)], [20 + 64 * KIB]],
  ['not blocks further apart', [at(0, 10), at(11 + 64 * KIB, 10)], [10, 10]],
  ['not a block in another segment', [at(0, 10), at(10, 10), at(20, 10, other)], [20, 10]],
  ['at most 1 MiB', [at(9, 512 * KIB), at(9 + 512 * KIB, 512 * KIB), at(9 + 1024 * KIB, 1)], [1024 * KIB, 1]],
])('one read fetches the blocks that lie close together: %s', async (_, blocks, expected) => {
  const { lengths, fetch } = reader();
  expect(Buffer.concat(await fetch(blocks)).equals(Buffer.concat(blocks.map(bytesAt)))).toBe(true);
  expect(lengths).toEqual(expected);
});

test('the groups that ask during a read share the next one, and keep only their own bytes', async () => {
  const slow = Promise.withResolvers();
  const { lengths, fetch } = reader((span) => slow.promise.then(() => bytesAt(span)));
  const groups = Array.from({ length: 16 }, (_, group) => [at(10 * group, 10), at(160 + 10 * group, 10)]);
  const fetched = [];
  for (const blocks of groups) {
    fetched.push(fetch(blocks));
    await new Promise(setImmediate);
  }
  slow.resolve();
  const results = await Promise.all(fetched);
  expect(results).toEqual(groups.map((blocks) => blocks.map(bytesAt)));
  expect(lengths).toEqual([170, 310]);
  expect(results.flat().some(({ buffer }) => buffer === one.buffer)).toBe(false);
});

test("a segment that cannot be read fails neither another group's blocks nor later requests", async () => {
  const { fetch } = reader(async (span) =>
    span.container === one ? Promise.reject(new Error('EIO')) : bytesAt(span),
  );
  const [lost, intact] = [at(0, 10), at(0, 10, other)];
  expect(await Promise.all([fetch([lost]), fetch([intact])])).toEqual([[Buffer.alloc(0)], [bytesAt(intact)]]);
  expect(await fetch([intact])).toEqual([bytesAt(intact)]);
});
