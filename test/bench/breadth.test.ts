import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { formatTable, type Result } from '../../bench/breadth/report.ts';
import { withPublishedText } from '../../bench/support/published-text.ts';

function resultOf(operation: string, figures: Pick<Result, 'ms' | 'baselineMs' | 'otherMs'>): Result {
  return { operation, via: 'node', input: '10 rows', baseline: 'peer', ...figures };
}

it('the table has the worst ratio first, compares figures of the same round, and keeps a row whose baseline is missing', () => {
  const results = [
    resultOf('missing', { ms: [900], baselineMs: [], otherMs: [450] }),
    resultOf('slow', { ms: [100, 200, 300], baselineMs: [50, 50, 300], otherMs: [100, 200, 300] }),
    resultOf('worst', { ms: [3, 3, 3], baselineMs: [1, 1, 1], otherMs: [6, 6, 12] }),
  ];
  expect(formatTable(results, '1.0.0').split('\n').slice(2)).toEqual([
    '| worst | node | 10 rows | 3 | peer, 1 | 3 (3 to 3) | 6 | 0.5 (0.25 to 0.5) |',
    '| slow | node | 10 rows | 200 | peer, 50 | 2 (1 to 4) | 200 | 1 (1 to 1) |',
    '| missing | node | 10 rows | 900 | peer, not installed |  | 450 | 2 |',
  ]);
  expect(formatTable(results, null)).toContain('\n| worst | node | 10 rows | 3 | peer, 1 | 3 (3 to 3) |\n');
});

it("publishing one section replaces its earlier table, and keeps the other section's", () => {
  let page = readFileSync(new URL('../../bench/README.md', import.meta.url), 'utf8');
  page = withPublishedText(page, 'breadth', 'FIRST BREADTH');
  page = withPublishedText(page, 'peers', 'ONLY PEERS');
  page = withPublishedText(page, 'breadth', 'SECOND BREADTH');
  expect(page.match(/\w+ (BREADTH|PEERS)/g)).toEqual(['ONLY PEERS', 'SECOND BREADTH']);
});
