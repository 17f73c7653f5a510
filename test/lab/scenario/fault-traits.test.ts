import { expect, test } from 'vitest';
import { holdsDurableState } from '../../../lab/scenario/fault-traits.ts';

test.each([
  ['hard-state', true],
  ['identity', true],
  ['floor', true],
  ['mark', false],
  ['blocks', false],
  ['snapshots', false],
] as const)(
  'whether losing its %s file forces a replica to rejoin as a new server: %s',
  (files, expected) => {
    expect(holdsDurableState(files)).toBe(expected);
  },
);
