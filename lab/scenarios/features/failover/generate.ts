import type { SimulatedRandom } from '../../../worlds/world/simulated/engine/random.ts';
import type { ScenarioDocument, StepDocument } from '../../generators/document.ts';
import { pick } from '../../generators/families.ts';
import { driftPercent } from '../../generators/fault-model.ts';

const FAILOVER_PER_MILLE = 400;

/**
 * Gives the replicas of some scenarios true, false and one-sided reports of lost peers, and makes them disagree
 * about fast failover and leases.
 */
export function withFailover(random: SimulatedRandom, document: ScenarioDocument): ScenarioDocument {
  const { cluster, timeline, duration } = document;
  if (cluster.replicas === 1 || !random.chance(FAILOVER_PER_MILLE)) return document;
  const failover = {
    'crashes-reported': pick(random, ['100%', '100%', '60%']),
    'cuts-reported': pick(random, ['100%', '100%', '60%']),
    ...(random.chance(200) ? { disabled: '30%' } : {}),
  };
  // Lease reads need leases on every replica, and leases would rule out some of the clock faults. A scenario with
  // few faults keeps them few, because it checks liveness.
  const mayMixLeases =
    cluster.replicas >= 3 &&
    !('clock-drift' in cluster) &&
    timeline.length > 2 &&
    !timeline.some(({ fault }) => 'clock' in fault);
  if (!mayMixLeases || random.chance(500)) return { ...document, cluster: { ...cluster, failover } };
  // A lease is at risk only while its holder runs and is reported gone.
  const partitions = Array.from(
    { length: 3 },
    (): StepDocument => ({
      at: random.integer(300, duration * 1_000 - 400),
      for: random.integer(100, 400),
      fault: { partition: 'leader' },
    }),
  );
  return {
    ...document,
    cluster: {
      ...cluster,
      'clock-drift': `${driftPercent}%`,
      failover: { ...failover, 'without-leases': '60%' },
    },
    timeline: [...timeline, ...partitions],
  };
}
