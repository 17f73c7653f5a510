import { expect, it } from 'vitest';
import { applyChanges, describeChanges, parseStateParts } from '../../../lab/reports/report/state-parts.ts';

const follower =
  'n1 follower term=2 votedFor=none leader=n2 log=5(1x1 2x4) commit=4 voters=n1,n2,n3 silent for 12.5 ms reads=2';
const leader =
  'n1 leader term=3 votedFor=n1 leader=n1 log=6(1x1 2x4 3x1) commit=4 voters=n1,n2,n3 [n2 probe match=0 next=6 waiting]';

it('the difference between two descriptions of a replica state lists the changed and the removed fields', () => {
  expect(describeChanges(parseStateParts(follower), parseStateParts(leader))).toBe(
    'leader term=3 votedFor=n1 leader=n1 log=6(1x1 2x4 3x1) [n2 probe match=0 next=6 waiting] ' +
      'no more silent for 12.5 ms no more reads=2',
  );
});

it('the countdown until a replica may vote again ("silent for N ms") is not reported as a state change', () => {
  expect(describeChanges(parseStateParts(follower), parseStateParts(follower.replace('12.5', '11')))).toBe(
    '',
  );
});

it.each([
  [follower, leader],
  [leader, follower],
])(
  '`applyChanges` turns one replica state into another, given the differences that `describeChanges` lists for them',
  (before, now) => {
    const next = applyChanges(
      parseStateParts(before),
      describeChanges(parseStateParts(before), parseStateParts(now)),
    );
    expect(new Map([...next].sort())).toEqual(new Map([...parseStateParts(now)].sort()));
  },
);
