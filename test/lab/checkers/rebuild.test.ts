import { expect, test } from 'vitest';
import { entriesToRecover, type Holding } from '../../../lab/scenarios/features/drills/rebuild.ts';
import { emptyConfiguration } from '../../../src/raft/membership/configuration.ts';

const voters = ['a', 'b', 'c', 'd', 'e'].map((id) => ({ id, incarnation: '1', address: id }));
const former = { applied: { index: 9, term: 3 }, configurations: [{ ...emptyConfiguration, voters }] };
const holding = (id: string, index: number, lastTerm: number): Holding => ({
  identity: `${id}/1`,
  committed: { index, term: 1 },
  lastTerm,
});
const [a, b, c] = [holding('a', 1, 2), holding('b', 2, 1), holding('c', 9, 3)];

test.each([
  ['a quorum must keep every applied entry', [a, b, c], 3, [9]],
  ['a minority must keep the committed entries of each survivor', [a, b], 1, [1, 2]],
  ['a minority may lose a branch that ends in an earlier term than the recovered log', [a, b], 2, [1]],
])('%s', (_, survivors, term, indexes) => {
  expect(entriesToRecover(survivors, former, { index: 2, term }).map(({ index }) => index)).toEqual(indexes);
});
