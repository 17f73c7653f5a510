import { expect, it } from 'vitest';
import { warningsOf } from '../../../lab/under-faults/warnings.ts';

const figures = {
  sequences: 50,
  clusters: 1,
  commands: 30,
  faults: 1,
  accepted: 1,
  handlers: new Map(),
  refused: 9,
  crashedChanges: 1,
  resumes: 1,
  waitsInVain: false,
};
const everything = {
  clusters: true,
  runs: 1,
  faults: true,
  resumes: true,
  isPersistent: true,
  hasFiles: false,
};

it.each([
  [{ sequences: 49 }, /time ran out after 49 of 200/, { hasFiles: true }],
  [{ sequences: 2 }, /command sequences/, null],
  [{ commands: 29 }, /fewer than 30 commands/, { clusters: false }],
  [{ clusters: 0 }, /only 0 of 1 clusters/, { runs: 0 }],
  [{ faults: 0 }, /no fault/, { faults: false }],
  [{ resumes: 0 }, /no replica restarted/, { resumes: false }],
  [{ crashedChanges: 0 }, /visible change/, { isPersistent: false }],
])('a test with %o gets a warning, unless the options ask for no more', (lacking, warning, excuse) => {
  const tried = { ...figures, ...lacking };
  expect(warningsOf(figures, figures, everything)).toEqual([]);
  expect(warningsOf(tried, tried, everything)).toEqual([expect.stringMatching(warning)]);
  if (excuse !== null) expect(warningsOf(tried, tried, { ...everything, ...excuse })).toEqual([]);
});
