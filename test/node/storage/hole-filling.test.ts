import { describe, expect, test } from 'vitest';
import { fillsEnd } from '../../../src/node/repair/hole-filling.ts';
import type { Entry } from '../../../src/raft/log/entry.ts';
import { emptyConfiguration } from '../../../src/raft/membership/configuration.ts';
import type { LogHole } from '../../../src/storage/contract.ts';

/** Entries 5 to 8 are missing. Entry 4 has term 2, and entry 9 has term 5. */
const hole: LogHole = { from: 5, to: 8, anchor: { index: 9, term: 5 } };
/** The same range as `hole`, but entry 8 is the end of the log. */
const end: LogHole = { from: 5, to: 8, anchor: { index: 8, term: 5 } };
const context = { termBefore: 2, clusterId: 'c' };
/** Parses text such as `5/2 6/3` into no-op entries with those indexes and terms. */
const entriesOf = (text: string): Entry[] =>
  text
    .split(' ')
    .filter((token) => token !== '')
    .map((token) => {
      const [index, term] = token.split('/').map(Number);
      return { kind: 'noop', index: index ?? 0, term: term ?? 0 };
    });

describe('validating the entries that a peer supplies for the end of a missing log range', () => {
  test.each<[string, LogHole, string, boolean]>([
    ['all the missing entries', hole, '5/2 6/3 7/3 8/5', true],
    ['the last two missing entries', hole, '7/3 8/4', true],
    ['only the last missing entry', hole, '8/2', true],
    ['no entries', hole, '', false],
    ['entries that stop before the end of the hole', hole, '5/2 6/3 7/3', false],
    ['entries past the end of the hole', hole, '7/3 8/4 9/5', false],
    ['entries from before the hole', hole, '4/2 5/2 6/2 7/2 8/2', false],
    ['entries with a gap', hole, '6/3 8/3', false],
    ['a duplicate entry', hole, '7/3 7/3 8/3', false],
    ['decreasing terms', hole, '6/4 7/3 8/4', false],
    ['a term above that of the anchor entry', hole, '7/3 8/6', false],
    ['a term below that of the entry before the hole', hole, '5/1 6/3 7/3 8/5', false],
    ['a term that is not a number', hole, '7/x 8/3', false],
    ['a fractional term', hole, '7/2.5 8/3', false],
    ['an index that is not a number', hole, 'x/3 8/3', false],
    ['the anchor entry at the end of the log', end, '7/3 8/5', true],
    ['the anchor entry with a lower term', end, '7/3 8/4', false],
    ['the anchor entry with a higher term', end, '7/3 8/6', false],
  ])('accepts valid entries and refuses invalid ones: %s', (_what, where, text, fills) => {
    expect(fillsEnd(where, entriesOf(text), context)).toBe(fills);
  });

  test('refuses a configuration entry from another cluster', () => {
    const configuration = (clusterId: string): Entry[] => [
      { kind: 'configuration', index: 8, term: 3, clusterId, configuration: emptyConfiguration },
    ];
    expect(fillsEnd(hole, configuration('c'), context)).toBe(true);
    expect(fillsEnd(hole, configuration('d'), context)).toBe(false);
  });
});
