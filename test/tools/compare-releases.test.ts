import { expect, it } from 'vitest';
import { differencesOf } from '../../tools/compare-releases/differences.ts';
import { drawWorkload } from '../../tools/compare-releases/draw.ts';
import { describeSlowerGroups, isNewCollapse } from '../../tools/compare-releases/figures.ts';
import { latencyOf } from '../../tools/compare-releases/latency.ts';

const outcome = (completed: number[], leaderChanges = 0, failoversMs: number[] = []) => ({
  groups: completed.map((count) => ({ completed: count, failed: 0 })),
  leaderChanges,
  failoversMs,
});

it.each([
  { ours: outcome([950, 17], 1, [850]), measures: [] },
  { ours: outcome([949, 20], 1, [600]), measures: ['calls of 0'] },
  { ours: outcome([1000, 16], 1, [600]), measures: ['calls of 1'] },
  { ours: outcome([1000, 20], 2, [851]), measures: ['leader changes of null', 'failover of null'] },
])('the comparison of releases reports $measures just beyond its margins', ({ ours, measures }) => {
  const differences = differencesOf(ours, outcome([1000, 20], 1, [600]));
  expect(
    differences
      .filter(({ measure, group }) => measure !== 'calls' || group !== null)
      .map(({ measure, group }) => `${measure} of ${group}`),
  ).toEqual(measures);
});

it('workloads have signals, timers and stamps in every combination', () => {
  const drawn = Array.from({ length: 100 }, (_, seed) => {
    const { hasTimers, hasStamps, groups } = drawWorkload(seed);
    return [hasTimers, hasStamps, groups.some(({ signalMs }) => signalMs !== undefined)].join();
  });
  expect(new Set(drawn).size).toBe(8);
});

it('a much higher median is printed, and is no difference', () => {
  const taking = (medianMs: number) => ({
    ...outcome([]),
    groups: [{ ...outcome([3]).groups[0], latency: latencyOf([medianMs, 9000, 1]) }],
  });
  expect(describeSlowerGroups({ ours: taking(1401), theirs: taking(401) })).toEqual([]);
  expect(describeSlowerGroups({ ours: taking(1401), theirs: taking(400) })).toEqual([
    'median of group 1: 1401 ms, against 400 ms in the previous release',
  ]);
  expect(differencesOf(taking(1401), taking(400))).toEqual([]);
});

it.each([
  [49, 50, true],
  [50, 90, false],
  [20, 49, false],
])(
  '%i answers for 100 applied commands, against %i under a release, is a new collapse: %s',
  (ours, theirs, is) => {
    const workload = { groups: [{ call: { kind: 'write' } }, { call: { kind: 'read' } }] };
    const answering = (completed) => ({ appliedCommands: 100, groups: [{ completed }, { completed: 500 }] });
    expect(isNewCollapse(workload, { ours: answering(ours), theirs: answering(theirs) })).toBe(is);
  },
);
