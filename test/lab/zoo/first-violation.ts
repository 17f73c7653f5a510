import type { RunResult } from '../../../lab/world/results/run-result.ts';
import type { MutatedBuild } from './mutated-build.ts';

/** Runs a scenario with seeds 1 to `seeds`, and returns the first run with a violation, or null. */
export async function firstViolation(
  { parseScenario, runScenario }: Pick<MutatedBuild, 'parseScenario' | 'runScenario'>,
  text: string,
  seeds: number,
): Promise<RunResult | null> {
  const scenario = parseScenario({ text, file: 'planted.yaml' });
  for (let seed = 1; seed <= seeds; seed += 1) {
    const result = await runScenario(scenario, { seed });
    if (result.verdict === 'violated') return result;
  }
  return null;
}
