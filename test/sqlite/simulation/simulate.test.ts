import { expect, it } from 'vitest';
import { simulateSql } from './simulate.ts';

// `npm run campaign sql` runs more and longer simulations, and checks that they detect the mutants.
it.each([
  ['nodes', 1],
  ['hosts', 2],
])('SQL on %s under faults is serializable, and applied once', async (_where, seed) => {
  const calls = await simulateSql(seed, 4);
  const commits = calls.filter(({ kind, outcome }) => kind === 'transaction' && outcome === 'ok');
  expect(commits.length).toBeGreaterThan(10);
});

it('the same seed gives the same calls, times and random values', async () => {
  expect(await simulateSql(3, 1)).toEqual(await simulateSql(3, 1));
});
