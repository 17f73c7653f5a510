import { expect, it } from 'vitest';
import { runPlacement } from '../../lab/features/placement/run-placement.ts';
import { placementMutants } from '../../lab/zoo/mutants/placement.ts';
import { firstPlacementViolation } from '../lab/zoo/placement-search.ts';

const RUNS = Number(process.env.KONTIKI_PLACEMENTS ?? 300);
const FIRST_SEED = Number(process.env.KONTIKI_SEED ?? 1);

it(`${RUNS} simulations of operations on hosts under faults violate nothing`, async () => {
  const totals: Record<string, number> = {};
  for (let seed = FIRST_SEED; seed < FIRST_SEED + RUNS; seed += 1) {
    const { violations, counts } = await runPlacement(seed);
    expect(violations, `seed ${seed}`).toEqual([]);
    for (const [name, count] of Object.entries(counts)) totals[name] = (totals[name] ?? 0) + count;
  }
  console.log(totals);
});

it.each(placementMutants)('the simulations detect $name', async ({ name }) => {
  const violation = await firstPlacementViolation(name, 300);
  console.log(violation);
  expect(violation).not.toBeNull();
});
