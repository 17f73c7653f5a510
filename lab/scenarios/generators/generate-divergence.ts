import type { SimulatedRandom } from '../../worlds/world/simulated/engine/random.ts';
import type { ScenarioDocument, StepDocument } from './document.ts';
import { pick } from './families.ts';

/** The share of scenarios with at least three replicas, in thousandths. Each costs several ordinary runs. */
const DIVERGING_PER_MILLE = 35;

/**
 * Makes logs diverge by hundreds of entries in a share of the scenarios. The leader is cut off and gets a burst
 * of writes. Its successor then commits a burst of its own, or is cut off with one too.
 */
export function withDivergence(random: SimulatedRandom, document: ScenarioDocument): ScenarioDocument {
  const { cluster, duration, timeline } = document;
  if (cluster.replicas < 3 || !random.chance(DIVERGING_PER_MILLE)) return document;
  const forMs = 'election-timeout' in cluster ? 1_500 : 3_500;
  const at = random.integer(0, duration * 1_000 - forMs);
  const second = pick(random, [{ partition: 'leader' }, { disk: { on: 'leader', latency: '1ms..5ms' } }]);
  const steps: StepDocument[] = [
    { at, for: forMs, fault: { burst: random.integer(150, 500), partition: 'leader' } },
    { at: at + forMs - 500, for: 500, fault: { burst: random.integer(100, 300), ...second } },
  ];
  // Frequent snapshots would usually replace the old leader's log, so that no conflict has to be found.
  const snapshots = { ...Object(cluster.snapshots), entries: pick(random, [100, 1_000]) };
  return { ...document, cluster: { ...cluster, snapshots }, timeline: [...steps, ...timeline] };
}
