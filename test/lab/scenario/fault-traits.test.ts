import { expect, test } from 'vitest';
import { holdsDurableState } from '../../../lab/model/scenario/fault-traits.ts';

test.each([
  ['hard-state', true],
  ['identity', true],
  ['floor', true],
  ['mark', false],
  ['blocks', false],
  ['snapshots', false],
] as const)(
  'only the hard state, identity and compaction point files count as state whose loss makes a replica rejoin as a new server (%s: %s)',
  (files, expected) => {
    expect(holdsDurableState(files)).toBe(expected);
  },
);
