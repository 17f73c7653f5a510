import { describe, expect, it } from 'vitest';
import { acceptedKindOf, acceptedKinds } from '../../tools/compare-releases/accepted.ts';
import { differencesOf } from '../../tools/compare-releases/differences.ts';
import { drawWorkload } from '../../tools/compare-releases/draw.ts';
import { describeSlowerGroups, isNewCollapse } from '../../tools/compare-releases/figures.ts';
import { fixedWorkloads } from '../../tools/compare-releases/gate.ts';
import { latencyOf } from '../../tools/compare-releases/latency.ts';

const outcome = (completed: number[], leaderChanges = 0, failoversMs: number[] = []) => ({
  groups: completed.map((count) => ({ completed: count, failed: 0, slowest: 1, nearLimit: count })),
  leaderChanges,
  leaderIds: Array.from({ length: 1 + leaderChanges }, (_, at) => `n${1 + (at % 3)}`),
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
  const outcomes = { '0.6.0': taking(400), '0.7.0': taking(401) };
  expect(describeSlowerGroups({ ours: taking(1401), outcomes })).toEqual([
    'median of group 1: 1401 ms, against 400 ms in 0.6.0',
  ]);
  expect(differencesOf(taking(1401), taking(400))).toEqual([]);
});

describe('an accepted kind includes only what its reason says', () => {
  const base = fixedWorkloads['overload with timers and stamps'];
  const callers = (place: string) => ({ ...base.groups[0], place, load: { callers: 50 } });

  /** Returns a case in which the first group loses 100 calls to the second. */
  function caseOf(settings: object) {
    const difference = { measure: 'calls', group: 0, ours: 400, theirs: 500 };
    return {
      workload: { ...base, ...settings },
      difference,
      ours: outcome([400, 600]),
      theirs: outcome([500, 500]),
    };
  }
  const includes = (name: string, one: object) =>
    acceptedKinds.find((kind) => kind.name === name).includes(one);

  it.each([
    { other: 'n2', nearLimit: 100, failed: 100, isIncluded: true },
    { other: 'n2', nearLimit: 99, failed: 100, isIncluded: false },
    { other: 'n2', nearLimit: 100, failed: 0, isIncluded: false },
    { other: 'client', nearLimit: 100, failed: 100, isIncluded: false },
  ])('at the limit: %j', ({ other, nearLimit, failed, isIncluded }) => {
    const one = caseOf({ groups: [callers('n1'), callers(other)] });
    one.ours.groups[0].failed = failed;
    one.theirs.groups[0].nearLimit = nearLimit;
    expect(includes('at the limit', one)).toBe(isIncluded);
  });

  it.each([
    { loser: 'n1', winner: 'n2', reader: 'n1', isIncluded: true },
    { loser: 'n1', winner: 'n2', reader: 'n3', isIncluded: false },
    { loser: 'n3', winner: 'n2', reader: 'n3', isIncluded: false },
    { loser: 'n1', winner: 'leader', reader: 'n1', isIncluded: false },
  ])('faster follower: %j', ({ loser, winner, reader, isIncluded }) => {
    const one = caseOf({
      groups: [callers(loser), callers(winner), { place: reader, call: { kind: 'read' } }],
    });
    one.ours.groups[0].slowest = 0.5;
    expect(includes('faster follower', one)).toBe(isIncluded);
  });

  it.each([
    { leaderIds: ['n1', 'n2', 'n3'], isIncluded: true },
    { leaderIds: ['n1', 'n3', 'n1'], isIncluded: false },
    { leaderIds: ['n1', 'n3', 'n2'], isIncluded: false },
  ])('slow successor, if n2 is slow: %j', ({ leaderIds, isIncluded }) => {
    const one = caseOf({ members: base.members.with(1, { id: 'n2', slowdown: 4, priority: 100 }) });
    Object.assign(one.ours, { leaderIds, leaderChanges: 2, failoversMs: [800] });
    expect(includes('slow successor', one)).toBe(isIncluded);
  });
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
    expect(
      isNewCollapse(workload, { ours: answering(ours), outcomes: { a: answering(0), b: answering(theirs) } }),
    ).toBe(is);
  },
);
