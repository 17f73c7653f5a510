import { callKinds } from '../../../model/scenario/feature-specs.ts';
import type { SimulatedRandom } from '../../../worlds/world/simulated/engine/random.ts';
import type { ScenarioDocument } from '../../generators/document.ts';
import { pick } from '../../generators/families.ts';

/** The share of scenarios, in thousandths, whose workload has `calls`. */
const CALLS_PER_MILLE = 400;

/** Adds calls of the whole public API to a share of the scenarios. Each uses a random subset of the kinds. */
export function withCalls(random: SimulatedRandom, document: ScenarioDocument): ScenarioDocument {
  if (!random.chance(CALLS_PER_MILLE)) return document;
  const { cluster, workload, timeline } = document;
  const changesMembers = timeline.some(({ fault }) => 'membership' in fault);
  const kinds = callKinds.filter((kind) => {
    if (kind === 'visit') return 'outside' in workload;
    if (kind === 'abort-change') return random.chance(changesMembers ? 800 : 100);
    return random.chance(kind === 'set-up' ? 200 : 600);
  });
  if (kinds.length === 0) return document;
  return {
    ...document,
    // With a latency, the state machine awaits in the middle of every command.
    cluster: { ...cluster, ...(random.chance(250) ? { 'apply-latency': '0ms..4ms' } : {}) },
    workload: { ...workload, calls: { 'per-second': pick(random, [3, 5, 10]), kinds } },
    expect: { ...document.expect, ...(random.chance(400) ? { telemetry: true } : {}) },
  };
}

/** The share of the scenarios with `calls`, in thousandths, that also use the admin API. */
const ADMIN_PER_MILLE = 400;

export function withAdminCalls(random: SimulatedRandom, document: ScenarioDocument): ScenarioDocument {
  const { workload } = document;
  if (!('calls' in workload) || !random.chance(ADMIN_PER_MILLE)) return document;
  return { ...document, workload: { ...workload, calls: { ...Object(workload.calls), admin: true } } };
}

/** The share of the scenarios with large calls, in thousandths, that get a weight limit which those calls exceed. */
const WEIGHT_LIMIT_PER_MILLE = 600;

/** The large calls weigh between one and two such limits, or more. So some pass a follower, and are refused by its leader. */
export function withWeightLimit(random: SimulatedRandom, document: ScenarioDocument): ScenarioDocument {
  const { cluster, workload } = document;
  if (!Object(workload.calls).kinds?.includes('large') || !random.chance(WEIGHT_LIMIT_PER_MILLE))
    return document;
  return {
    ...document,
    cluster: { ...cluster, limits: { ...Object(cluster.limits), 'request-weight': '12KiB' } },
    workload: { ...workload, calls: { ...Object(workload.calls), 'per-second': 10 } },
  };
}
