import { generateService } from '../../../lab/features/service/generate.ts';
import { toYaml } from '../../../lab/fuzz/candidate.ts';
import * as ownBuild from '../../../lab/index.ts';
import { SimulatedRandom } from '../../../lab/world/simulated/engine/random.ts';
import { mutatedBuild } from './mutated-build.ts';

/** Runs the generated service scenarios of these seeds, and returns the first violation. */
export async function firstServiceViolation(
  from: number,
  count: number,
  mutant?: string,
  isRelevant: (scenario: ownBuild.Scenario) => boolean = () => true,
): Promise<string | null> {
  const { parseScenario, runScenario } = mutant === undefined ? ownBuild : await mutatedBuild(mutant);
  for (let seed = from; seed < from + count; seed += 1) {
    const text = toYaml(generateService(SimulatedRandom.fromSeed(seed)));
    const scenario = parseScenario(text);
    if (!isRelevant(scenario)) continue;
    const { verdict, violation } = await runScenario(scenario, { seed, tellsSteps: false });
    if (verdict === 'violated') return `seed ${seed}: ${violation?.checker}: ${violation?.message}`;
  }
  return null;
}
