import { expect, it } from 'vitest';
import { findLeftovers } from '../../../../lab/worlds/checkers/liveness/hosts-at-rest.ts';

const paths = [1, 2, 3, 4].map((index) => `/data/snapshots-jobs/${index}.snapshot`);
const leftovers = (now: string[], atStart: string[]) =>
  findLeftovers(
    'n1',
    { groups: [], timers: 0, paths: now, inheritedPaths: new Set(atStart), removedLogs: new Set() },
    () => false,
  );

it('a restarted host may have more than three snapshot files of a log only until it stores one', () => {
  expect(leftovers(paths, paths)).toBeNull();
  expect(leftovers(paths.slice(1), paths.slice(0, 3))).toBeNull();
  expect(leftovers(paths, paths.slice(0, 3))).toMatch(/4 snapshot files of 'jobs'; at most 3/);
});

it('the snapshots in a quarantined storage are no leftovers', () => {
  const quarantined = paths.map((path) => path.replace('/data', '/data/damaged-1'));
  expect(leftovers([...quarantined, ...paths.slice(1)], [])).toBeNull();
  expect(leftovers([...quarantined, ...paths], [])).toMatch(/4 snapshot files/);
});
