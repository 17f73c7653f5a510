import { plantedCopy } from './mutated-build.ts';

type Simulation = typeof import('../../../lab/features/placement/run-placement.ts');

/** Simulates operations on hosts with a mutant, and returns the first violation within this many seeds. */
export async function firstPlacementViolation(mutant: string, seeds: number): Promise<string | null> {
  const { runPlacement }: Simulation = await plantedCopy(mutant)('lab/features/placement/run-placement.js');
  for (let seed = 1; seed <= seeds; seed += 1) {
    const [violation] = (await runPlacement(seed)).violations;
    if (violation !== undefined) return `seed ${seed}: ${violation}`;
  }
  return null;
}
