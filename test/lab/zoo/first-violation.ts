import type { RunResult } from '../../../lab/worlds/world/results/run-result.ts';
import type { MutatedBuild } from './mutated-build.ts';

/**
 * Runs a scenario with seeds 1 to `seeds`, and returns the first run with a violation, or null.
 *
 * @param checker - If given, runs in which another checker detects the bug first are skipped.
 */
export async function firstViolation(
  { parseScenario, runScenario }: Pick<MutatedBuild, 'parseScenario' | 'runScenario'>,
  text: string,
  seeds: number,
  checker?: string,
): Promise<RunResult | null> {
  const scenario = parseScenario({ text, file: 'planted.yaml' });
  for (let seed = 1; seed <= seeds; seed += 1) {
    const result = await runScenario(scenario, { seed });
    if (result.verdict === 'violated' && (checker === undefined || result.violation?.checker === checker))
      return result;
  }
  return null;
}
