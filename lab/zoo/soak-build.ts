import { toYaml } from '../fuzz/candidate.ts';
import { parseScenario } from '../scenario/parse.ts';
import { soakDocument } from '../soak/soak-document.ts';
import { runOnProcesses } from '../world/processes/run-scenario.ts';
import { SimulatedRandom } from '../world/simulated/engine/random.ts';
import type { Detection } from './detection.ts';

/** Of one run; what it costs to start and to judge it comes on top. */
const SECONDS = 30;

/** Strikes real processes of what is built beside this file by chance, one short run after the other, until something breaks. */
export async function soakBuild(seed: number, timeMs: number, now: () => number): Promise<Detection> {
  const startedAt = now();
  const random = SimulatedRandom.fromSeed(seed);
  let runs = 0;
  while (now() - startedAt < timeMs) {
    runs += 1;
    const text = toYaml(soakDocument(random.stream(`run ${runs}`), SECONDS));
    const { violation } = await runOnProcesses(parseScenario({ text, file: 'soak.yaml' }), {
      seed,
      keepOnViolation: false,
    });
    if (violation === null || violation.undecided === true) continue;
    const { checker, message } = violation;
    return { runs, wallMs: Math.round(now() - startedAt), checker, message, faults: null };
  }
  return { runs, wallMs: Math.round(now() - startedAt), checker: null, message: '', faults: null };
}
