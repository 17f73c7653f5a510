import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { type FoundBlock, recover } from '../../../../src/storage/disk/recovery/recover.ts';
import { DamagedDisk } from './damaged-disk.ts';

type IntactBlock = Extract<FoundBlock, { intact: true }>;

/** The effect of one block on the log: `[first index, ...terms of its entries]`. */
type Write = readonly [firstIndex: number, ...terms: number[]];

/** Builds blocks 1, 2, 3, ... from the writes, and the log's terms after each. */
function blocksOf(writes: readonly Write[]): { blocks: IntactBlock[]; logs: number[][] } {
  const logs: number[][] = [[]];
  const blocks = writes.map(([firstIndex, ...terms], i): IntactBlock => {
    const before = logs[i] ?? [];
    logs.push([...before.slice(0, firstIndex - 1), ...terms]);
    const runs = terms.map((term, at) => ({ term, firstIndex: firstIndex + at }));
    return {
      intact: true,
      number: i + 1,
      firstIndex,
      entryCount: terms.length,
      runs: runs.filter(({ term }, at) => runs[at - 1]?.term !== term),
      predecessor: { number: i, index: before.length, term: before.at(-1) ?? 0 },
      hardStateTerm: 9,
      durableNumber: i,
      voidFrom: 0,
      repairs: false,
    };
  });
  return { blocks, logs };
}

const records = {
  stray: 'none',
  hardState: { kind: 'found', hardState: { term: 9, votedFor: null } },
  floor: null,
} as const;

describe('recovery of a log with lost blocks', () => {
  it.each<[string, readonly Write[], readonly number[], unknown]>([
    [
      "reports only the lost block's entries as a hole if the term does not change",
      [
        [1, 1, 1],
        [3, 1, 1],
        [5, 1],
      ],
      [2],
      { kind: 'holes', lastIndex: 2, holes: [{ from: 3, to: 4, anchor: { index: 4, term: 1 } }] },
    ],
    [
      'reports a hole from index 1 if the first block is lost',
      [
        [1, 1, 1],
        [3, 1],
      ],
      [1],
      { kind: 'holes', lastIndex: 0, holes: [{ from: 1, to: 2, anchor: { index: 2, term: 1 } }] },
    ],
    [
      'includes all earlier entries in the hole if the lost block started a new term',
      [
        [1, 1, 1],
        [3, 2],
        [4, 2],
      ],
      [2],
      { kind: 'holes', lastIndex: 0, holes: [{ from: 1, to: 3, anchor: { index: 3, term: 2 } }] },
    ],
    [
      'anchors the hole at the following entry if a later block overwrote part of the lost one',
      [
        [1, 1, 1],
        [3, 1, 1, 1],
        [5, 2],
      ],
      [2],
      { kind: 'holes', lastIndex: 2, holes: [{ from: 3, to: 4, anchor: { index: 5, term: 2 } }] },
    ],
    [
      'reports no hole if a later block overwrote all the lost entries',
      [
        [1, 1, 1],
        [3, 1, 1],
        [3, 2],
      ],
      [2],
      {
        kind: 'clean',
        lastIndex: 3,
        runs: [
          { term: 1, firstIndex: 1 },
          { term: 2, firstIndex: 3 },
        ],
      },
    ],
    [
      'reports no hole if all the lost entries were truncated',
      [[1, 1, 1], [3, 1, 1], [3]],
      [2],
      { kind: 'clean', lastIndex: 2 },
    ],
    [
      'reports a hole instead of older entries that the lost block had overwritten',
      [
        [1, 1, 1, 1],
        [2, 2, 2],
        [4, 2],
      ],
      [2],
      { kind: 'holes', lastIndex: 0, holes: [{ from: 1, to: 3, anchor: { index: 3, term: 2 } }] },
    ],
    [
      'reports a lost tail if the last block only truncates inside the missing range',
      [[1, 1, 1], [3, 1, 1, 1], [5]],
      [2],
      { kind: 'tail-lost', lastIndex: 2, cutFrom: 3 },
    ],
    [
      'reports a hole with a known end once another block follows such a truncation',
      [[1, 1, 1], [3, 1, 1, 1], [5], [5, 2]],
      [2],
      { kind: 'holes', lastIndex: 2, holes: [{ from: 3, to: 4, anchor: { index: 4, term: 1 } }] },
    ],
    [
      'reports a lost tail from the first of two holes if the second has no known end',
      [[1, 1, 1], [3, 1], [4, 1], [5, 1, 1], [6]],
      [2, 4],
      { kind: 'tail-lost', lastIndex: 2, cutFrom: 3 },
    ],
    [
      'reports a lost tail if the last block is lost',
      [
        [1, 1, 1],
        [3, 1],
        [4, 1],
      ],
      [3],
      { kind: 'tail-lost', lastIndex: 3, voidFrom: 3, nextNumber: 4 },
    ],
  ])('determines which entries are missing: %s', (_what, writes, lost, expected) => {
    const { blocks } = blocksOf(writes);
    const found = blocks.filter(({ number }) => !lost.includes(number));
    expect(recover({ ...records, blocks: found, markedNumber: blocks.length })).toMatchObject(
      expected as object,
    );
  });

  it('does not report missing entries at or below the compaction point', () => {
    const { blocks } = blocksOf([
      [1, 1, 1],
      [3, 1, 1],
      [5, 1, 1],
    ]);
    const found = blocks.filter(({ number }) => number !== 2);
    for (const [index, lowestNumber, expected] of [
      [2, 2, { kind: 'holes', lastIndex: 2, holes: [{ from: 3, to: 4 }] }],
      [3, 3, { kind: 'holes', lastIndex: 3, holes: [{ from: 4, to: 4, anchor: { index: 4, term: 1 } }] }],
      [4, 3, { kind: 'clean', lastIndex: 6 }],
    ] as const) {
      const floor = { index, term: 1, lowestNumber, durableNumber: 3 };
      const verdict = recover({ ...records, blocks: found, markedNumber: 3, floor });
      expect(verdict, `floor ${index}`).toMatchObject(expected);
    }
  });
});

/**
 * Generates the writes of a follower that follows several leaders. As in Raft, each leader's log is a prefix
 * of an earlier leader's log plus entries of its own term. Only Log Matching holds: a follower that switches
 * between leaders may end up with a lower last term than before.
 */
const history: fc.Arbitrary<{ writes: Write[]; fates: boolean[] }> = fc
  .record({
    leaders: fc.array(fc.record({ of: fc.nat(20), keeps: fc.nat(8), appends: fc.nat(5) }), {
      minLength: 1,
      maxLength: 5,
    }),
    moves: fc.array(fc.record({ leader: fc.nat(20), upTo: fc.integer({ min: 1, max: 3 }) }), {
      minLength: 5,
      maxLength: 12,
    }),
    fates: fc.array(
      fc.integer({ min: 0, max: 3 }).map((sample) => sample > 0),
      { minLength: 12, maxLength: 12 },
    ),
  })
  .map(({ leaders, moves, fates }) => {
    const logs: number[][] = [[]];
    for (const [i, { of, keeps, appends }] of leaders.entries()) {
      const parent = logs[of % logs.length] ?? [];
      logs.push([...parent.slice(0, keeps), ...Array.from({ length: appends + 1 }, () => i + 1)]);
    }
    let followerLog: number[] = [];
    const writes: Write[] = [];
    for (const { leader, upTo } of moves) {
      const leaderLog = logs[leader % logs.length] ?? [];
      const agreed = lastMatchingIndex(followerLog, leaderLog);
      const appended = leaderLog.slice(agreed, agreed + upTo);
      if (appended.length === 0) continue;
      writes.push([agreed + 1, ...appended]);
      followerLog = [...followerLog.slice(0, agreed), ...appended];
    }
    return { writes, fates };
  });

/** Returns the last index at which both logs have the same term. By Log Matching they agree up to there. */
function lastMatchingIndex(a: readonly number[], b: readonly number[]): number {
  let index = Math.min(a.length, b.length);
  while (index > 0 && a[index - 1] !== b[index - 1]) index -= 1;
  return index;
}

describe('a log written under many leaders, with random blocks lost', () => {
  it('never recovers a wrong entry, and is complete once its missing ranges are repaired', async () => {
    const kinds = new Map<string, number>();
    await fc.assert(
      fc.property(history, ({ writes, fates }) => {
        const { blocks, logs } = blocksOf(writes);
        const found = blocks.filter((_, i) => fates[i]);
        const verdict = recover({ ...records, blocks: found, markedNumber: blocks.length });
        kinds.set(verdict.kind, (kinds.get(verdict.kind) ?? 0) + 1);
        if (verdict.kind === 'hard-state-lost' || verdict.kind === 'floor-lost') throw new Error(verdict.why);
        const log = logs[verdict.voidFrom - 1] ?? [];
        const terms = (of: typeof verdict): (number | undefined)[] =>
          log
            .slice(0, of.lastIndex)
            .map((_, i) => of.runs.findLast(({ firstIndex }) => firstIndex <= i + 1)?.term);
        expect(terms(verdict)).toEqual(log.slice(0, verdict.lastIndex));
        if (verdict.kind !== 'holes') return;
        expect(verdict.end).toMatchObject({ index: log.length, term: log.at(-1) });
        for (const { anchor } of verdict.holes) expect(log[anchor.index - 1]).toBe(anchor.term);
        const disk = new DamagedDisk(
          { blocks: found, markedNumber: blocks.length, floor: null, term: 9 },
          verdict,
        );
        expect(disk.holes()).toEqual(verdict.holes);
        disk.repairAll(log);
        const repaired = disk.classify();
        if (repaired.kind !== 'clean')
          throw new Error(`after repair, the verdict is ${JSON.stringify(repaired)}`);
        expect(repaired.lastIndex).toBe(log.length);
        expect(terms(repaired)).toEqual(log);
      }),
      { numRuns: 20_000 },
    );
    console.log(Object.fromEntries(kinds));
    expect(kinds.get('holes')).toBeGreaterThan(1500);
    expect(kinds.get('clean')).toBeGreaterThan(500);
  });
});
