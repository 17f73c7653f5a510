import { parseScenario } from '../../scenarios/parser/parse.ts';
import { runOnProcesses } from '../../scenarios/runner/run-on-processes.ts';
import { SimulatedRandom } from '../../worlds/world/simulated/engine/random.ts';
import { toYaml } from '../fuzz/candidate.ts';
import { soakDocument } from '../soak/soak-document.ts';
import type { Detection } from './detection.ts';

/**
 * The duration of one run of random faults on real processes, not counting cluster startup and the final
 * checks.
 */
const RUN_SECONDS = 30;

/**
 * Injects random faults into real processes of this build, in a series of short runs, until a checker reports
 * a violation or `timeMs` has passed.
 */
export async function soakBuild(seed: number, timeMs: number, now: () => number): Promise<Detection> {
  const startedAt = now();
  const random = SimulatedRandom.fromSeed(seed);
  let runs = 0;
  while (now() - startedAt < timeMs) {
    runs += 1;
    const text = toYaml(soakDocument(random.stream(`run ${runs}`), RUN_SECONDS), 'processes');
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
