import { expect, it } from 'vitest';
import { findGrowth, formatResources } from '../../../lab/reports/report/resources.ts';

const DAY_MS = 24 * 3600 * 1000;

/** Returns a day of resource samples from three replicas, one every two seconds. */
const day = (memoryAt: (part: number) => number) =>
  ['n1', 'n2', 'n3'].flatMap((replica) =>
    Array.from({ length: DAY_MS / 2_000 }, (_, at) => {
      const atMs = at * 2_000;
      return { replica, atMs, memoryBytes: memoryAt(atMs / DAY_MS), descriptors: 40, diskBytes: 1e6 };
    }),
  );

it('every row of the resource-use table has values for every replica, even in a short run', () => {
  const samples = ['n1', 'n2', 'n3'].flatMap((replica, at) =>
    [0, 2, 4, 6, 8, 10, 12].map((second) => ({
      replica,
      atMs: second * 1_000 + at * 300,
      memoryBytes: 1e8,
      descriptors: 40,
      diskBytes: 1e6,
    })),
  );
  const lines = formatResources(samples).trimEnd().split('\n').slice(1);
  expect(lines).toHaveLength(3);
  for (const line of lines) expect(line.match(/MB 40 fds/g)).toHaveLength(3);
});

it('a day of resource-use samples can be formatted, and growing memory use is distinguished from constant use', () => {
  const flat = day(() => 1e8);
  expect(formatResources(flat).split('\n').at(-2)).toMatch(/^ {2}79200 s +100 MB 40 fds 1\.0 MB/);
  expect(findGrowth(flat)).toBeNull();
  expect(findGrowth(day((part) => 1e8 * (1 + 2 * part)))).toBe(
    'n1 used 200 MB of memory in the second quarter of the run, and 300 MB in the last',
  );
});
