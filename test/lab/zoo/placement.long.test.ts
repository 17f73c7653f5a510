import { expect, it } from 'vitest';
import { firstPlacementViolation, runPlacement } from './placement-search.ts';

it('operations on hosts under faults violate nothing, and the same seed gives the same run', async () => {
  const result = await runPlacement(1);
  expect(result.violation).toBeNull();
  expect(result.copies).toBeGreaterThan(0);
  expect(result.checkers.map(({ name }) => name)).toEqual(
    expect.arrayContaining(['placement', 'commit-quorum', 'linearizability']),
  );
  expect((await runPlacement(1)).digest).toBe(result.digest);
});

it('a deleted copy that an old volume brings back may become a voter again', async () => {
  const { violation, injections } = await runPlacement(16);
  expect(injections.map(({ what }) => what)).toContainEqual(expect.stringMatching(/^old volume/));
  expect(violation).toBeNull();
});

// `npm run campaign hosts` searches for all the mutants.
it('a simulation of operations on hosts detects interrupted-move-leaves-its-learner', async () => {
  expect(await firstPlacementViolation('interrupted-move-leaves-its-learner', 30)).not.toBeNull();
});
