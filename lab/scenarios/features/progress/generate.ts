import type { SimulatedRandom } from '../../../worlds/world/simulated/engine/random.ts';
import type { ScenarioDocument, Settings, StepDocument } from '../../generators/document.ts';
import { pick } from '../../generators/families.ts';
import { restrictToFaultModel } from '../../generators/fault-model.ts';
import { lastingFault, withLastingFault } from '../../generators/generate-lasting.ts';

/** The share, in thousandths, of the scenarios that could have faults that stay, and the share of those with a surge. */
const LASTING_PER_MILLE = 170;
const SURGE_PER_MILLE = 600;
const SURGE_MS = 2500;

/** These workloads cannot be made light, or have generators of their own. */
const OTHER_WORKLOADS = ['coordination', 'definition', 'placement', 'overload', 'service'];

export const canHaveLastingFaults = ({ cluster, workload }: ScenarioDocument): boolean =>
  cluster.replicas >= 3 && !OTHER_WORKLOADS.some((key) => key in workload);

/** Lets the faults of a minority stay in a share of the key-value scenarios. */
export function withLastingFaults(random: SimulatedRandom, document: ScenarioDocument): ScenarioDocument {
  if (!canHaveLastingFaults(document)) return document;
  return random.chance(LASTING_PER_MILLE)
    ? restrictToFaultModel(withOneThatStays(random, document))
    : document;
}

function withOneThatStays(random: SimulatedRandom, document: ScenarioDocument): ScenarioDocument {
  const { cluster } = document;
  const isFast = 'election-timeout' in cluster;
  const electionMs = isFast ? 300 : 1000;
  if (isFast && !('groups' in cluster) && random.chance(SURGE_PER_MILLE))
    return withSurge(random, document, electionMs);
  const on = pick(random, ['leader', 'leader', 'one follower', 'minority']);
  const fault = pick<Settings>(random, [
    ...Array.from({ length: 5 }, () => lastingFault(random, on, electionMs)),
    { 'state-machine': { on, ...pick<Settings>(random, [{ hang: true }, { latency: '10ms..100ms' }]) } },
  ]);
  return withLastingFault(random, document, fault, electionMs);
}

/**
 * Ends the scenario with more writes than its slow members can apply. They need a long time for each command, so that a
 * surge which is cheap to simulate leaves a backlog that outlasts the settling time.
 */
function withSurge(
  random: SimulatedRandom,
  document: ScenarioDocument,
  electionMs: number,
): ScenarioDocument {
  const { cluster, workload, duration, timeline } = document;
  const atMs = duration * 1000 - SURGE_MS;
  const latency = `${pick(random, [0.5, 0.6]) * electionMs}ms`;
  const on = pick(random, ['leader', 'leader', 'leader', 'leader', 'one follower', null, null, null]);
  const { calls: _, ...rest } = workload;
  const { 'pending-requests': __, ...limits } = Object(cluster.limits);
  // The state machine's fault must find the leader that gets the surge.
  const earlier = timeline.filter((step) => endsBefore(step, atMs - electionMs));
  const surge = { at: `${atMs}ms`, for: `${SURGE_MS}ms`, 'operations-per-second': 50 };
  const surged: ScenarioDocument = {
    ...document,
    cluster: {
      ...cluster,
      ...('limits' in cluster && { limits }),
      ...(on === null && { 'apply-latency': latency }),
    },
    workload: {
      ...rest,
      keys: 100,
      mix: { read: 1, write: 9 },
      'operations-per-second': 3,
      timeout: '1s',
      overload: surge,
    },
    timeline: on === null ? earlier : [...earlier, { at: atMs, fault: { 'state-machine': { on, latency } } }],
  };
  return withLastingFault(random, surged, null, electionMs);
}

const endsBefore = ({ at, for: forMs = 0, fault }: StepDocument, limitMs: number): boolean =>
  at + forMs < limitMs && !('every' in fault || 'when' in fault || 'burst' in fault);
