import { expect, it } from 'vitest';
import { peaksOf } from '../../../../src/sqlite/database/space/trial-demand.ts';

const start = { databaseBytes: 1000, usedBytes: 1000, writtenBytes: 0 };
const files = { fileBytes: 1000, checkpointBytes: 100 };

it.each([
  // The work, what it changes, whether it is an estimate, its peak and its worst peak.
  ['a write that fits into the cache', {}, false, 0, 1000],
  ['an update, with its journal', { writtenBytes: 300 }, false, 1600, 1600],
  [
    'an insert, with the growth of the file',
    { writtenBytes: 300, databaseBytes: 1250, usedBytes: 1250 },
    false,
    1550,
    1600,
  ],
  ['a delete that has written its pages', { writtenBytes: 50, usedBytes: 500 }, false, 1100, 1100],
  ['an estimate that frees what the usual WAL holds', { usedBytes: 900 }, true, 0, 1200],
  ['an estimate that frees more', { usedBytes: 899 }, true, 1202, 1202],
])('the peaks of %s', (_, changes, isEstimate, peakBytes, worstPeakBytes) => {
  const measured = { start, before: start, after: { ...start, ...changes }, isEstimate };
  expect(peaksOf(measured, files)).toMatchObject({ peakBytes, worstPeakBytes });
});

it('a statement is not blamed for the WAL of those before it', () => {
  const before = { ...start, writtenBytes: 300 };
  expect(peaksOf({ start, before, after: before, isEstimate: false }, files).peakBytes).toBe(0);
});
