import { expect, it } from 'vitest';
import { runPlacement } from '../../../lab/features/placement/run-placement.ts';
import { firstPlacementViolation } from './placement-search.ts';

it('operations on hosts under faults violate nothing, and the same seed gives the same run', async () => {
  const result = await runPlacement(1);
  expect(result.violations).toEqual([]);
  expect(result.counts.move).toBeGreaterThan(0);
  expect((await runPlacement(1)).digest).toBe(result.digest);
});

// `npm run campaign:hosts` searches for all the mutants.
it('a simulation of operations on hosts detects interrupted-move-leaves-its-learner', async () => {
  expect(await firstPlacementViolation('interrupted-move-leaves-its-learner', 30)).not.toBeNull();
});
