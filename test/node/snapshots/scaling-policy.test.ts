import { describe, expect, it } from 'vitest';
import { type SnapshotPolicy, scalingSnapshotPolicy } from '../../../src/index.ts';
import { StoredCluster } from '../persistence/stored-cluster.ts';

const KIB = 1024;
const policy = scalingSnapshotPolicy({ bytes: 4 * KIB });

/** Returns the indexes at which a snapshot is due, and the bytes of the log and of the snapshots. */
function simulate(
  sizeAt: (index: number) => number,
  stateAt: (logBytes: number) => number,
  { due }: SnapshotPolicy = policy,
): { indexes: number[]; logBytes: number; written: number } {
  const result = { indexes: [] as number[], logBytes: 0, written: 0 };
  let [bytesSince, snapshotBytes] = [0, stateAt(0)];
  for (let index = 1; index <= 50_000; index += 1) {
    const entryBytes = sizeAt(index);
    result.logBytes += entryBytes;
    bytesSince += entryBytes;
    if (!due({ index, entriesSince: 1, bytesSince, entryBytes, snapshotBytes })) continue;
    [bytesSince, snapshotBytes] = [0, stateAt(result.logBytes)];
    result.indexes.push(index);
    result.written += snapshotBytes;
  }
  return result;
}

describe('scalingSnapshotPolicy', () => {
  it.each<[string, (index: number) => number]>([
    ['equal entries', () => 100],
    ['large entries at odd indexes only', (index) => (index % 2 === 1 ? 500 : 16)],
    ['a rare huge entry', (index) => (index % 1_000 === 7 ? 50 * KIB : 50)],
  ])('writes snapshots in proportion to a log of %s', (_name, sizeAt) => {
    for (const stateAt of [() => 8 * KIB, () => 256 * KIB, (logBytes: number) => logBytes]) {
      const { logBytes, written } = simulate(sizeAt, stateAt);
      expect(written / logBytes).toBeGreaterThan(0.5);
      expect(written / logBytes).toBeLessThan(3.5);
    }
  });

  it('keeps almost regular distances between the snapshots of equal entries', () => {
    const { indexes } = simulate(
      () => 64,
      () => 128 * KIB,
    );
    const distances = indexes.slice(1).map((index, at) => index - (indexes[at] as number));
    expect([Math.min(...distances), Math.max(...distances)]).toEqual([610, 1597]);
  });

  it('chooses equal indexes for states of similar sizes, and a subset of them for a larger one', () => {
    const indexesFor = (kib: number): number[] =>
      simulate(
        () => 100,
        () => kib * KIB,
      ).indexes;
    expect(indexesFor(65)).toEqual(indexesFor(128));
    expect(indexesFor(128)).toEqual(expect.arrayContaining(indexesFor(129)));
    expect(indexesFor(129).length).toBeLessThan(0.6 * indexesFor(128).length);
  });

  it('takes a snapshot after eight intervals whatever the index, but none while one is being written', () => {
    const at = { index: 1, entriesSince: 1, entryBytes: 16 };
    expect(policy.due({ ...at, bytesSince: 32 * KIB - 1 })).toBe(false);
    expect(policy.due({ ...at, bytesSince: 32 * KIB })).toBe(true);
    expect(policy.due({ ...at, bytesSince: 32 * KIB, isWriting: true })).toBe(false);
  });

  it('lists every problem in its options', () => {
    expect(() => scalingSnapshotPolicy({ bytes: 0, ratio: 0, keepEntries: -1, entries: 1 } as never)).toThrow(
      /entries.*\n.*bytes.*\n.*keepEntries.*\n.*ratio/,
    );
  });

  it('triggers at equal indexes on replicas that restart at different times', () =>
    StoredCluster.run(
      { node: { snapshots: scalingSnapshotPolicy({ bytes: 128 }) } },
      async (cluster, leader, one) => {
        const latest = new Set<number | undefined>();
        for (let round = 0; round < 6; round += 1) {
          if (round % 2 === 0) await cluster.boot(one);
          for (let count = 0; count < 5; count += 1) await cluster.leader.propose(1);
          await cluster.settle();
          const [own, ...others] = cluster.nodes.map((node) => node.status().snapshot?.index);
          expect(others).toEqual([own, own]);
          latest.add(leader.node.status().snapshot?.index);
        }
        expect(latest.size).toBeGreaterThan(2);
      },
    ));
});
