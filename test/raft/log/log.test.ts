import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import type { Entry, Term } from '../../../src/raft/log/entry.ts';
import { entryBytes, entryMemoryBytes } from '../../../src/raft/log/entry-size.ts';
import type { LogState } from '../../../src/raft/log/log.ts';
import {
  append,
  cacheBytes,
  cachedBatch,
  cachedRange,
  countMatching,
  dropPrefix,
  evict,
  firstCachedIndex,
  isUpToDate,
  lastIndexNotAfterTerm,
  lastTerm,
  reset,
  termAt,
  truncate,
} from '../../../src/raft/log/log.ts';
import { command, emptyLog, runsOf } from '../sample-log.ts';

function logOfTerms(terms: readonly Term[]): LogState {
  const log = emptyLog();
  for (const [position, term] of terms.entries()) append(log, command(position + 1, term));
  return log;
}

/** Generates a non-decreasing sequence of terms, as in any Raft log. */
const terms = fc.array(fc.constantFrom(0, 0, 0, 1, 2), { maxLength: 25 }).map((steps) => {
  let term = 1;
  return steps.map((step) => {
    term += step;
    return term;
  });
});

describe('term lookup in a log', () => {
  test('agrees with a plain array of terms', async () => {
    await fc.assert(
      fc.property(terms, (list) => {
        const log = logOfTerms(list);
        expect(termAt(log, 0)).toBe(0);
        for (const [position, term] of list.entries()) expect(termAt(log, position + 1)).toBe(term);
        expect(termAt(log, list.length + 1)).toBe(null);
        expect(lastTerm(log)).toBe(list.at(-1) ?? 0);
      }),
    );
  });

  test('agrees with a plain array of terms after a prefix is compacted', async () => {
    await fc.assert(
      fc.property(terms, fc.array(fc.nat(25), { minLength: 1, maxLength: 3 }), (list, floors) => {
        const log = logOfTerms(list);
        let floor = 0;
        for (const nextFloor of floors) {
          if (nextFloor <= floor || nextFloor > list.length) continue;
          floor = nextFloor;
          dropPrefix(log, floor);
          for (const index of list.keys()) {
            const expected = index + 1 < floor ? null : (list[index] ?? null);
            expect(termAt(log, index + 1)).toBe(expected);
          }
          expect(log.runs).toEqual(
            runsOf(list.map((term, position) => command(position + 1, term)).slice(floor)),
          );
          expect(log.cache.map(({ index }) => index)).toEqual(
            [...list.keys()].slice(floor).map((at) => at + 1),
          );
          expect(cacheBytes(log)).toBe(log.cache.reduce((sum, entry) => sum + entryMemoryBytes(entry), 0));
          expect(lastTerm(log)).toBe(list.at(-1));
        }
      }),
    );
  });

  test('stays correct when compacting entries that already left the cache, and starts afresh after a reset', () => {
    const log = logOfTerms([1, 1, 2, 2, 3]);
    evict(log, 4, 0);
    dropPrefix(log, 2);
    expect(log).toMatchObject({ floorIndex: 2, floorTerm: 1, lastIndex: 5 });
    expect(log.cache.map(({ index }) => index)).toEqual([5]);
    reset(log, 9, 4);
    expect(log).toEqual({
      floorIndex: 9,
      floorTerm: 4,
      lastIndex: 9,
      runs: [],
      cache: [],
      bytesThrough: [],
      bytesBefore: 0,
    });
    append(log, command(10, 4));
    expect(log.runs).toEqual([{ term: 4, firstIndex: 10 }]);
  });

  test('returns the term at the compaction point, and null below it', () => {
    const log: LogState = {
      ...emptyLog(),
      floorIndex: 5,
      floorTerm: 2,
      lastIndex: 7,
      runs: [{ term: 3, firstIndex: 6 }],
    };
    expect([4, 5, 6, 7, 8].map((index) => termAt(log, index))).toEqual([null, 2, 3, 3, null]);
  });

  test('agrees with a plain array of terms after a suffix is truncated', async () => {
    await fc.assert(
      fc.property(terms, fc.nat(25), (list, keep) => {
        const log = logOfTerms(list);
        const kept = Math.min(keep, list.length);
        truncate(log, kept + 1);
        expect(log).toEqual(logOfTerms(list.slice(0, kept)));
      }),
    );
  });
});

describe("isUpToDate compares a candidate's log with the local log", () => {
  // Columns: local terms, candidate's last index, candidate's last term, expected result.
  test.each([
    [[1, 1, 2], 3, 2, true],
    [[1, 1, 2], 2, 2, false],
    [[1, 1, 2], 4, 2, true],
    [[1, 1, 2], 9, 1, false],
    [[1, 1, 2], 1, 3, true],
    [[], 0, 0, true],
    [[1], 0, 0, false],
  ])('local terms %j, candidate at index %i in term %i: %s', (own, index, term, expected) => {
    expect(isUpToDate(logOfTerms(own), index, term)).toBe(expected);
  });
});

describe('countMatching counts the leading entries of a message that the log already has', () => {
  // Columns: local terms, first index sent, terms sent, expected count.
  test.each([
    [[1, 1, 1], 4, [1, 1], 0],
    [[1, 1, 1], 2, [1, 1], 2],
    [[1, 1, 1], 2, [1, 1, 1], 2],
    [[1, 1, 2, 2], 2, [1, 3], 1],
    [[1, 1, 2, 2], 3, [3, 3], 0],
    [[1, 1, 2, 2], 3, [], 0],
  ])('local terms %j, sent from index %i with terms %j: %i', (own, from, sent, held) => {
    const entries = sent.map((term, position) => command(from + position, term));
    expect(countMatching(logOfTerms(own), entries)).toBe(held);
  });

  test('agrees with comparing the entries one by one', async () => {
    await fc.assert(
      fc.property(terms, terms, fc.nat(25), (own, sent, after) => {
        const from = Math.min(after, own.length) + 1;
        const entries = sent.map((term, position) => command(from + position, term));
        let naive = 0;
        while (naive < entries.length && own[from - 1 + naive] === entries[naive]?.term) naive += 1;
        expect(countMatching(logOfTerms(own), entries)).toBe(naive);
      }),
    );
  });
});

describe('lastIndexNotAfterTerm finds the last entry up to an index whose term is at most a given term', () => {
  // Columns: terms of the log, highest index, highest term, expected index, expected term.
  test.each([
    [[1, 1, 1, 1, 4, 4, 4, 4, 4], 9, 2, 4, 1],
    [[1, 1, 2, 2, 2, 2, 2, 2, 2, 5], 4, 1, 2, 1],
    [[1, 1, 1], 9, 5, 3, 1],
    [[3, 3], 2, 2, 0, 0],
    [[], 7, 7, 0, 0],
  ])(
    'for terms %j, up to index %i and term %i, returns index %i in term %i',
    (list, upTo, term, index, found) => {
      expect(lastIndexNotAfterTerm(logOfTerms(list), upTo, term)).toEqual({ index, term: found });
    },
  );

  test('agrees with a linear search, and never skips an index at which two logs match', async () => {
    await fc.assert(
      fc.property(terms, terms, fc.nat(25), (follower, leader, at) => {
        const probed = Math.min(at, leader.length);
        const hint = lastIndexNotAfterTerm(logOfTerms(follower), probed, leader[probed - 1] ?? 0);
        let naive = Math.min(probed, follower.length);
        while (naive > 0 && (follower[naive - 1] ?? 0) > (leader[probed - 1] ?? 0)) naive -= 1;
        expect(hint.index).toBe(naive);
        const next = lastIndexNotAfterTerm(logOfTerms(leader), hint.index, hint.term);
        let agreement = 0;
        while (
          agreement < probed &&
          agreement < follower.length &&
          follower[agreement] === leader[agreement]
        ) {
          agreement += 1;
        }
        expect(next.index).toBeGreaterThanOrEqual(agreement);
      }),
    );
  });
});

describe('the in-memory cache of log entries', () => {
  const size = entryBytes(command(1, 1, 'x'));
  const held = entryMemoryBytes(command(1, 1, 'x'));
  const filled = (count: number): LogState => {
    const log = emptyLog();
    for (let index = 1; index <= count; index += 1) append(log, command(index, 1, 'x'));
    return log;
  };
  const indexes = (entries: readonly Entry[] | undefined | null) => entries?.map(({ index }) => index);

  test('returns a range only if all of it is cached', () => {
    const log = filled(10);
    evict(log, 10, held * 4);
    expect(firstCachedIndex(log)).toBe(8);
    expect(indexes(cachedRange(log, 8, 10))).toEqual([8, 9, 10]);
    expect(cachedRange(log, 7, 10)).toBe(null);
    expect(cachedRange(log, 8, 11)).toBe(null);
  });

  test('never evicts entries beyond the index that the caller allows, even when over its byte limit', () => {
    const log = filled(10);
    evict(log, 5, held);
    expect(firstCachedIndex(log)).toBe(6);
    expect(cacheBytes(log)).toBe(held * 5);
  });

  test('evicts only when at least a quarter of its entries can be evicted, because each eviction shifts all remaining ones in the array', () => {
    const log = filled(16);
    evict(log, 3, held);
    expect(firstCachedIndex(log)).toBe(1);
    evict(log, 4, held);
    expect(firstCachedIndex(log)).toBe(5);
  });

  test('fills a batch up to the byte limit, with at least one entry', () => {
    const log = filled(10);
    expect(indexes(cachedBatch(log, 3, size * 3)?.entries)).toEqual([3, 4, 5]);
    expect(indexes(cachedBatch(log, 3, size * 3 - 1)?.entries)).toEqual([3, 4]);
    expect(indexes(cachedBatch(log, 3, 1)?.entries)).toEqual([3]);
    expect(indexes(cachedBatch(log, 9, size * 9)?.entries)).toEqual([9, 10]);
    expect(cachedBatch(log, 11, size)).toBe(null);
  });
});
