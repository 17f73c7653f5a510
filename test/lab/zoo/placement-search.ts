import * as ownBuild from '../../../lab/index.ts';
import { toYaml } from '../../../lab/kontiki-tests/fuzz/candidate.ts';
import { generatePlacement } from '../../../lab/scenarios/features/placement/generate.ts';
import { SimulatedRandom } from '../../../lab/worlds/world/simulated/engine/random.ts';
import { mutatedBuild } from './mutated-build.ts';

/** Runs the placement scenario of a seed, and counts the copies of the first group that the spare hosts opened. */
export async function runPlacement(seed: number, { parseScenario, runScenario } = ownBuild) {
  const scenario = parseScenario(toYaml(generatePlacement(SimulatedRandom.fromSeed(seed))));
  const copies = new Set<string>();
  const observe = (event: ownBuild.WorldObservation): void => {
    if (event.kind === 'replica' && event.observation.kind === 'opened' && event.replica > 'n3')
      copies.add(event.observation.identity.incarnation);
  };
  // As in the fuzzer, a generated fault that finds no target does not make the run undecided.
  const options = { seed, observe, tellsSteps: false, onMissedFault: () => {} };
  return { ...(await runScenario(scenario, options)), copies: copies.size };
}

/** Runs placement scenarios with a mutant, and returns the first violation within this many seeds. */
export async function firstPlacementViolation(mutant: string, seeds: number): Promise<string | null> {
  const build = await mutatedBuild(mutant);
  for (let seed = 1; seed <= seeds; seed += 1) {
    const { verdict, violation } = await runPlacement(seed, build);
    if (verdict === 'violated') return `seed ${seed}: ${violation?.checker}: ${violation?.message}`;
  }
  return null;
}
