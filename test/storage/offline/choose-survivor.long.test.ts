import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import {
  chooseSurvivor,
  compareLogs,
  type HeldLog,
  lastMatchingIndex,
  termAtIndex,
} from '../../../src/storage/offline/choose-survivor.ts';
import { type OldReplica, playOldCluster, stepOf } from './old-cluster.ts';

/**
 * Builds a log summary from the terms of entries 1, 2, ..., a snapshot index, and a compaction point at or
 * below it.
 */
function held(terms: readonly number[], snapshotIndex = 0, floorIndex = snapshotIndex): HeldLog {
  const termAt = (index: number): number => terms[index - 1] ?? 0;
  const runs: { term: number; firstIndex: number }[] = [];
  for (let index = floorIndex + 1; index <= terms.length; index += 1) {
    if (runs.at(-1)?.term !== termAt(index)) runs.push({ term: termAt(index), firstIndex: index });
  }
  return {
    snapshot: { index: snapshotIndex, term: termAt(snapshotIndex) },
    floor: { index: floorIndex, term: termAt(floorIndex) },
    runs,
    lastIndex: terms.length,
  };
}

describe('choosing the surviving log from which to recover a cluster (chooseSurvivor)', () => {
  const cases: [string, HeldLog[], number, [number, number, number][]][] = [
    ['the only log', [held([1, 1])], 0, []],
    ['the longer of two logs with the same last term', [held([1, 1]), held([1, 1, 1])], 1, []],
    [
      'the log with the higher last term, even if it is shorter',
      [held([1, 1, 1]), held([1, 2])],
      1,
      [[0, 2, 3]],
    ],
    ['the first of two equal logs', [held([1, 2]), held([1, 2])], 0, []],
    // The example in the documentation of `chooseSurvivor`: it is unknown which entry 2 was committed, if
    // any.
    [
      "the more up-to-date of two diverging logs, and reports the other's entries",
      [held([1, 2]), held([1, 1])],
      0,
      [[1, 2, 2]],
    ],
    [
      'the log with the latest snapshot over a more up-to-date log that conflicts with it',
      [held([1, 2, 2]), held([1, 1], 2)],
      1,
      [[0, 3, 3]],
    ],
    [
      "a longer log that contains the last entry of another's snapshot",
      [held([1, 1], 2), held([1, 1, 2])],
      1,
      [],
    ],
    ['a longer log that is compacted beyond the end of the other', [held([1]), held([1, 1, 2], 2)], 1, []],
    [
      "a log whose snapshot supersedes the other's conflicting entries, and reports nothing left out",
      [held([1, 1, 1]), held([1, 2, 3, 3], 3)],
      1,
      [],
    ],
    [
      'the more up-to-date of two logs that diverge after the compaction point',
      [held([1, 1, 1, 1], 2), held([1, 1, 2], 2)],
      1,
      [[0, 3, 4]],
    ],
    ['a non-empty log over an empty one', [held([]), held([1])], 1, []],
  ];
  it.each(cases)(
    'picks the best log, and lists the entries of other logs that are left out: it chooses %s',
    (_what, logs, chosen, leftOut) => {
      const choice = chooseSurvivor(logs);
      expect(choice.chosen).toBe(chosen);
      expect(choice.leftOut.map(({ by, from, to }) => [by, from, to.index])).toEqual(leftOut);
    },
  );
});

/** A naive version of `lastMatchingIndex` that compares entry by entry, without term runs. */
function naiveAgreement(log: HeldLog, other: HeldLog): number {
  for (let index = Math.min(log.lastIndex, other.lastIndex); index > 0; index -= 1) {
    const [a, b] = [termAtIndex(log, index), termAtIndex(other, index)];
    if (index <= log.snapshot.index) return log.snapshot.index;
    if (a !== null && a === b) return index;
  }
  return log.snapshot.index;
}

describe('choosing the surviving log from which to recover a cluster (chooseSurvivor), on simulated cluster histories,', () => {
  const histories = fc
    .record({
      size: fc.constantFrom(3, 5),
      steps: fc.array(stepOf, { minLength: 20, maxLength: 80 }),
      survivors: fc.uniqueArray(fc.nat(4), { minLength: 1, maxLength: 5 }),
    })
    .map(({ size, steps, survivors }) => {
      const cluster = playOldCluster(size, steps);
      const survivorIds = [...new Set(survivors.map((one) => one % size))];
      return {
        size,
        cluster,
        left: survivorIds,
        logs: survivorIds.map((one) => logOf(cluster.replicas[one])),
      };
    });
  const logOf = (replica: OldReplica | undefined): HeldLog =>
    held(replica?.log ?? [], replica?.snapshotIndex, replica?.floorIndex);

  it('prefers a less up-to-date log whose snapshot proves its entries committed', () => {
    const [a, b, c, d, e] = [0, 1, 2, 3, 4];
    const { replicas, committed } = playOldCluster(5, [
      { kind: 'elect', who: c, heard: [a, b, d, e] },
      { kind: 'replicate', to: [a, b, d, e], entries: 1 },
      { kind: 'append', count: 1 },
      { kind: 'elect', who: b, heard: [d, e] },
      { kind: 'elect', who: c, heard: [d, e] },
      { kind: 'replicate', to: [d, e], entries: 2 },
      { kind: 'replicate', to: [a], entries: 1 },
      { kind: 'snapshot', who: a, keep: 0 },
    ]);
    expect(replicas.map(({ log }) => log)).toEqual([
      [1, 1],
      [1, 2],
      [1, 1, 3],
      [1, 1, 3],
      [1, 1, 3],
    ]);
    expect(committed.get(2)).toBe(1);
    const [ofA, ofB] = [logOf(replicas[a]), logOf(replicas[b])];
    expect(compareLogs(ofB, ofA)).toBeGreaterThan(0);
    expect(chooseSurvivor([ofB, ofA])).toEqual({ chosen: 1, leftOut: [] });
  });

  it('keeps everything that a snapshot proves committed, and keeps or reports as left out every committed entry of a surviving log', async () => {
    const seen = { divergences: 0, quorums: 0, lostCommitted: 0 };
    await fc.assert(
      fc.property(histories, ({ size, cluster, left: survivorIds, logs }) => {
        const { chosen, leftOut } = chooseSurvivor(logs);
        const best = logs[chosen] ?? held([]);
        const full = cluster.replicas[survivorIds[chosen] ?? 0]?.log ?? [];
        for (const [position, log] of logs.entries()) {
          expect(lastMatchingIndex(best, log)).toBe(naiveAgreement(best, log));
          const { index, term } = log.snapshot;
          if (index > 0) expect(full[index - 1]).toBe(term);
          // Every committed entry of this survivor is either kept or reported as left out.
          const from = leftOut.find(({ by }) => by === position)?.from ?? Number.POSITIVE_INFINITY;
          const survivorLog = cluster.replicas[survivorIds[position] ?? 0]?.log ?? [];
          for (const [committed, committedTerm] of cluster.committed) {
            if (survivorLog[committed - 1] !== committedTerm || committed >= from) continue;
            expect(full[committed - 1]).toBe(committedTerm);
          }
        }
        if (leftOut.length > 0) seen.divergences += 1;
        const lost = [...cluster.committed].filter(([index, term]) => full[index - 1] !== term);
        if (lost.length > 0) seen.lostCommitted += 1;
        if (2 * survivorIds.length <= size) return;
        // The survivors are a majority, so the chosen log would win an election and must hold every committed
        // entry.
        seen.quorums += 1;
        expect(lost).toEqual([]);
      }),
      { seed: 4, numRuns: 3_000 },
    );
    // Make sure that the random histories covered each of these situations.
    expect(seen.divergences).toBeGreaterThan(50);
    expect(seen.quorums).toBeGreaterThan(500);
    expect(seen.lostCommitted).toBeGreaterThan(50);
  });
});
