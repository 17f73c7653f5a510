import * as ownBuild from '../../../lab/index.ts';
import { toYaml } from '../../../lab/kontiki-tests/fuzz/candidate.ts';
import { generateService } from '../../../lab/scenarios/features/service/generate.ts';
import { SimulatedRandom } from '../../../lab/worlds/world/simulated/engine/random.ts';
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
