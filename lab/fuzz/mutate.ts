import type { SimulatedRandom } from '../world/simulated/engine/random.ts';
import type { Candidate, ScenarioDocument, StepDocument } from './candidate.ts';
import { pick } from './families.ts';
import { restrictToFaultModel } from './fault-model.ts';
import { generateScenario } from './generate-scenario.ts';
import { generateSteps } from './generate-steps.ts';

/**
 * The maximum number of faults in a scenario that the fuzzer mutates. With more faults the cluster mostly
 * just stops serving requests, so the run finds no new behaviour.
 */
const STEPS_MAX = 16;

/** Returns a random mutation of a scenario. Some faults may be copied from `other` (crossover). */
export function mutate(
  random: SimulatedRandom,
  { document, seed }: Candidate,
  other: ScenarioDocument,
): Candidate {
  let changed = document;
  const changes = random.integer(1, 4);
  for (let count = 0; count < changes; count += 1) {
    const timeline = pick(random, mutations)(random, changed, other);
    changed = restrictToFaultModel({
      ...changed,
      timeline: timeline.map((step) => clampToDuration(step, changed.duration)),
    });
  }
  while (changed.timeline.length > STEPS_MAX) {
    const timeline = changed.timeline.toSpliced(random.integer(0, changed.timeline.length), 1);
    changed = { ...changed, timeline };
  }
  if (random.chance(300)) changed = withSettingsOf(changed, generateScenario(random));
  // Usually keep the original scenario's seed, so that the mutated scenario runs identically up to the first
  // changed fault.
  return { document: changed, seed: random.chance(700) ? seed : random.integer(1, 2 ** 31) };
}

/**
 * Combines the faults of `document` with the cluster, network, disk and workload settings of `other`. Other
 * mutations change only faults, so without this one all mutated scenarios would keep the settings of their
 * first few ancestors.
 */
function withSettingsOf(document: ScenarioDocument, other: ScenarioDocument): ScenarioDocument {
  const { network, disk, workload } = other;
  const { replicas, spares } = document.cluster;
  const cluster = { ...other.cluster, replicas, ...(spares === undefined ? {} : { spares }) };
  return restrictToFaultModel({ ...document, cluster, network, disk, workload });
}

type Mutation = (
  random: SimulatedRandom,
  document: ScenarioDocument,
  other: ScenarioDocument,
) => readonly StepDocument[];

const insert: Mutation = (random, { timeline, cluster, duration }) => [
  ...timeline,
  ...generateSteps(random, { replicas: cluster.replicas, duration }),
];

const mutations: readonly Mutation[] = [
  insert,
  (random, document, other) => {
    const { timeline } = document;
    return timeline.length === 0
      ? insert(random, document, other)
      : timeline.toSpliced(random.integer(0, timeline.length), 1);
  },
  (random, { timeline }) =>
    changeOne(random, timeline, (step) => ({
      ...step,
      at: Math.max(0, step.at + random.integer(-1_500, 1_501)),
    })),
  (random, { timeline }) =>
    changeOne(random, timeline, (step) =>
      step.for === undefined
        ? step
        : { ...step, for: Math.max(1, Math.round((step.for * random.integer(3, 30)) / 10)) },
    ),
  // Crossover: append the first half of the other scenario's faults. Skip this if the other scenario has more
  // replicas, because its faults may need more than this one has.
  (_, { timeline, cluster }, other) =>
    other.cluster.replicas > cluster.replicas
      ? timeline
      : [...timeline, ...other.timeline.slice(0, Math.ceil(other.timeline.length / 2))],
];

function changeOne(
  random: SimulatedRandom,
  timeline: readonly StepDocument[],
  change: (step: StepDocument) => StepDocument,
): readonly StepDocument[] {
  if (timeline.length === 0) return timeline;
  const at = random.integer(0, timeline.length);
  return timeline.map((step, position) => (position === at ? change(step) : step));
}

function clampToDuration(step: StepDocument, duration: number): StepDocument {
  const end = duration * 1_000;
  const at = Math.min(step.at, end - 2);
  return step.for === undefined ? { ...step, at } : { ...step, at, for: Math.min(step.for, end - at) };
}
