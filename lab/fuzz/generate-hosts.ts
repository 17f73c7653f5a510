import type { SimulatedRandom } from '../world/simulated/engine/random.ts';
import type { ScenarioDocument } from './candidate.ts';
import { pick } from './families.ts';

/** The share of scenarios without membership changes, in thousandths, that run several groups per process. */
const HOSTED_PER_MILLE = 200;
/** Two groups may be busy, and each costs as much to simulate as a whole scenario with one group. */
const OPERATIONS_PER_SECOND_MAX = 20;

/**
 * Turns a share of the generated scenarios into ones in which every process is a `RaftHost` with several
 * groups. Scenarios with membership changes are left alone, because those need a single group.
 */
export function withHosts(parent: SimulatedRandom, document: ScenarioDocument): ScenarioDocument {
  // The stream depends on the scenario, because callers may generate many scenarios from one parent stream.
  const random = parent.stream(`hosts of ${JSON.stringify(document)}`);
  if ('spares' in document.cluster || !random.chance(HOSTED_PER_MILLE)) return document;
  const { cluster, workload } = document;
  const rate = Math.min(Number(workload['operations-per-second']), OPERATIONS_PER_SECOND_MAX);
  return {
    ...document,
    cluster: {
      ...cluster,
      groups: pick(random, [2, 2, 3, 3, 4]),
      ...(random.chance(200) ? { shards: 2 } : {}),
      ...(random.chance(300) ? { segment: '64KiB' } : {}),
    },
    workload: { ...workload, 'operations-per-second': rate },
  };
}
