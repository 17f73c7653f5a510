import { expect, it } from 'vitest';
import { warningsOf } from '../../../lab/user-tests/under-faults/warnings.ts';

const figures = {
  sequences: 50,
  clusters: 1,
  commands: 30,
  faults: 1,
  crashedChanges: 1,
  resumes: 1,
  waitsInVain: false,
};
const everything = {
  clusters: true,
  faults: true,
  resumes: true,
  isPersistent: true,
};

it.each([
  [{ commands: 29 }, /fewer than 30 commands/, { clusters: false }],
  [{ faults: 0 }, /no fault/, { faults: false }],
  [{ resumes: 0 }, /no replica restarted/, { resumes: false }],
  [{ crashedChanges: 0 }, /visible change/, { isPersistent: false }],
])('a test with %o gets a warning, unless the options ask for no more', (lacking, warning, excuse) => {
  const tried = { ...figures, ...lacking };
  expect(warningsOf(figures, figures, everything)).toEqual([]);
  expect(warningsOf(tried, tried, everything)).toEqual([expect.stringMatching(warning)]);
  if (excuse !== null) expect(warningsOf(tried, tried, { ...everything, ...excuse })).toEqual([]);
});
