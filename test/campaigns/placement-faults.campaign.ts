import { expect, it } from 'vitest';
import { placementMutants } from '../../lab/kontiki-tests/zoo/mutants/runtime/placement.ts';
import { firstPlacementViolation, runPlacement } from '../lab/zoo/placement-search.ts';
import { SEED } from '../seed.mjs';

const RUNS = Number(process.env.KONTIKI_PLACEMENTS ?? 300);

it(`${RUNS} simulations of operations on hosts under faults violate nothing`, async () => {
  const totals = { copies: 0, acknowledged: 0 };
  for (let seed = SEED; seed < SEED + RUNS; seed += 1) {
    const { violation, copies, operations } = await runPlacement(seed);
    expect(violation, `seed ${seed}`).toBeNull();
    totals.copies += copies;
    totals.acknowledged += operations.acknowledged;
  }
  console.log(totals);
});

it.each(placementMutants)('the simulations detect $name', async ({ name }) => {
  const violation = await firstPlacementViolation(name, 300);
  console.log(violation);
  expect(violation).not.toBeNull();
});
