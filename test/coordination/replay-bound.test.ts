import { scalingSnapshotPolicy } from 'kontiki';
import { coordination } from 'kontiki/coordination';
import { expect, it } from 'vitest';

function snapshotIndexes(policy) {
  const indexes = [0];
  for (let index = 1; index <= 500_000; index += 1) {
    const entriesSince = index - indexes.at(-1);
    if (policy.due({ index, entriesSince, bytesSince: 80 * entriesSince, entryBytes: 80 }))
      indexes.push(index);
  }
  return indexes;
}

it('takes a snapshot before small entries make a replay long, and also where release 0.3.0 takes one', () => {
  const indexes = snapshotIndexes(coordination().snapshots);
  const gaps = indexes.map((index, at) => (indexes[at + 1] ?? 500_000) - index);
  expect(Math.max(...gaps)).toBeLessThan(50_000);
  expect(indexes).toEqual(expect.arrayContaining(snapshotIndexes(scalingSnapshotPolicy())));
});
