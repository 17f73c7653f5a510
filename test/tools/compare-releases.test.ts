import { expect, it } from 'vitest';
import { acceptedKindOf } from '../../tools/compare-releases/accepted.ts';
import { differencesOf } from '../../tools/compare-releases/differences.ts';
import { drawWorkload } from '../../tools/compare-releases/draw.ts';

const outcome = (completed: number[], leaderChanges = 0, failoversMs: number[] = []) => ({
  groups: completed.map((count) => ({ completed: count, failed: 0, slowest: 1 })),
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

it('no accepted kind excuses a group that completes a third of its calls, or leaders that keep changing', () => {
  for (let seed = 1; seed <= 300; seed += 1) {
    const workload = drawWorkload(seed);
    const theirs = outcome(workload.groups.map(() => 900));
    const ours = outcome(
      workload.groups.map((_, at) => (at === 0 ? 300 : 1500)),
      100,
    );
    const outcomes = { '0.5.0': theirs, '0.6.0': theirs };
    const differences = differencesOf(ours, theirs);
    expect(differences).toHaveLength(2);
    for (const release of Object.keys(outcomes))
      for (const difference of differences)
        expect(acceptedKindOf({ workload, difference, release, ours, theirs, outcomes })).toBeUndefined();
  }
});
