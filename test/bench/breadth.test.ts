import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { isOfferedBy } from '../../bench/breadth/catalog.ts';
import { formatLine, formatTables, type Result } from '../../bench/breadth/report.ts';
import { withPublishedText } from '../../bench/support/published-text.ts';

function resultOf(fields: Partial<Result>): Result {
  const row = { feature: 'Keys', operation: 'Put', via: 'node', input: '1 key', baseline: 'peer' };
  return { ...row, ms: [2], baselineMs: [1], otherMs: [], ...fields };
}

it('a table has a row for each operation and input, a column for each interface, and ratios of the same round', () => {
  const results = [
    resultOf({ ms: [100, 200, 300], baselineMs: [50, 50, 300] }),
    resultOf({ operation: 'Get', baselineMs: [] }),
    resultOf({ input: '9 keys' }),
    resultOf({ via: 'client', ms: [600, 600, 600], baselineMs: [60, 60, 60] }),
  ];
  expect(formatTables(results).split('\n')).toEqual([
    '### Keys',
    '',
    '| Operation | Input | Baseline | node | client |',
    '| --- | --- | --- | --- | --- |',
    '| Put | 1 key | peer, 60 ms | 200 ms, 2× (1 to 4) | 600 ms, 10× (10 to 10) |',
    '| Put | 9 keys | peer, 1 ms | 2 ms, 2× |  |',
    '| Get | 1 key | peer, not installed | 2 ms |  |',
  ]);
});

it('each feature has its own table, which names the interface in each row if the interfaces share no operation', () => {
  const text = formatTables([
    resultOf({}),
    resultOf({ feature: 'Files', operation: 'Export', via: 'command line' }),
    resultOf({ feature: 'Files', operation: 'Restart', baseline: null, ms: [3, 1, 2], baselineMs: [] }),
  ]);
  expect(text.match(/^### .*/gm)).toEqual(['### Keys', '### Files']);
  expect(text).toContain('| Export | 1 key | peer, 1 ms | command line | 2 ms, 2× |');
  expect(text).toContain('| Restart | 1 key | none | node | 2 ms (1 to 3) |');
});

it("the other build's figures are in the console's line, and not in the published tables", () => {
  const result = resultOf({ otherMs: [8] });
  expect(formatLine(result, '1.0.0')).toContain('1.0.0, 8 ms: 0.25×');
  expect(formatTables([result])).toBe(formatTables([resultOf({})]));
});

it('a case is compared only with a release that has its feature', () => {
  const releases = ['0.9.0', '0.12.0', '0.13.0', '0.100.0', '1.0.0'];
  expect(releases.filter((release) => isOfferedBy('queue', release))).toEqual(['0.13.0', '0.100.0', '1.0.0']);
  expect(isOfferedBy('keys', '0.11.0')).toBe(true);
});

it("publishing one section replaces its earlier table, and keeps the other section's", () => {
  let page = readFileSync(new URL('../../bench/README.md', import.meta.url), 'utf8');
  page = withPublishedText(page, 'breadth', 'FIRST BREADTH');
  page = withPublishedText(page, 'peers', 'ONLY PEERS');
  page = withPublishedText(page, 'breadth', 'SECOND BREADTH');
  expect(page.match(/\w+ (BREADTH|PEERS)/g)).toEqual(['ONLY PEERS', 'SECOND BREADTH']);
});
