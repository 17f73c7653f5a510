import { idsUpTo } from '../../../model/scenario/checks/membership-checks.ts';
import type { SimulatedRandom } from '../../../worlds/world/simulated/engine/random.ts';
import {
  hasStep,
  type ScenarioDocument,
  type Settings,
  type StepDocument,
} from '../../generators/document.ts';
import { pick } from '../../generators/families.ts';
import { withHooks, withTrials } from './generate-trials.ts';

/** The shares of scenarios, in thousandths, with a rolling deploy and with consistency steps. */
const ROLLOUT_PER_MILLE = 130;
const CONSISTENCY_PER_MILLE = 130;
/** The share of the rolling deploys in clusters of three or more that `withPacedRollout` generates. */
const PACED_PER_MILLE = 400;
/** The share of the rolling deploys whose migration is tried first. */
const TRIAL_PER_MILLE = 550;

/** Adds a rolling deploy to a share of the scenarios. */
export function withUpgrades(random: SimulatedRandom, document: ScenarioDocument): ScenarioDocument {
  const { cluster, timeline, duration } = document;
  if (!random.chance(ROLLOUT_PER_MILLE * (hasStep(document, 'membership', 'wipe') ? 2 : 1))) return document;
  const hooks = {
    ...(random.chance(120) ? { 'first-version': 2 } : {}),
    ...(random.chance(350) ? { activation: 'automatic' } : {}),
    ...(random.chance(600) ? { digest: true } : {}),
  };
  const steps =
    cluster.replicas >= 3 && random.chance(PACED_PER_MILLE)
      ? withPacedRollout(random, document)
      : [...timeline, ...spread(random, duration, rollout(random, document))];
  const rolled = withHooks({ ...document, timeline: steps }, hooks);
  return random.chance(TRIAL_PER_MILLE) ? withTrials(random, rolled) : rolled;
}

/** Adds consistency checks and repairs, usually of a corrupted replica, to a share of the scenarios. */
export function withConsistency(random: SimulatedRandom, document: ScenarioDocument): ScenarioDocument {
  const { cluster, timeline, duration } = document;
  if (cluster.replicas === 1 || !random.chance(CONSISTENCY_PER_MILLE)) return document;
  const hooks = {
    ...(!('hooks' in cluster) && random.chance(600) ? { digest: true } : {}),
    ...(random.chance(500) ? { isolate: random.chance(400) } : {}),
  };
  const comparing = spread(random, duration, divergence(random, document));
  const steps = [...timeline, ...comparing, ...copyCorruption(random, document, comparing)];
  return withHooks({ ...document, timeline: steps }, hooks);
}

/** Sometimes repairs a member from a corrupted one at once, before the replicas can find and isolate that one. */
function copyCorruption(
  random: SimulatedRandom,
  { cluster, duration }: ScenarioDocument,
  [first]: readonly StepDocument[],
): StepDocument[] {
  const { on: from, do: action } = Object(first?.fault.consistency);
  const ids = idsUpTo(cluster.replicas);
  if (first === undefined || action === 'check' || !ids.includes(from) || !random.chance(500)) return [];
  const on = pick(
    random,
    ids.filter((id) => id !== from),
  );
  const at = Math.min(first.at + random.integer(1, 50), duration * 1_000 - 2);
  return [{ at, fault: { consistency: { on, do: 'repair', from } } }];
}

/**
 * Returns a timeline in which a deploy has time to finish before its activation, and one member is special: it
 * keeps its old code and is unreachable during the activation, or it is rolled back just afterwards.
 * Steps at random times rarely get that far.
 */
function withPacedRollout(random: SimulatedRandom, document: ScenarioDocument): StepDocument[] {
  const { cluster, timeline, duration } = document;
  const ids = idsUpTo(cluster.replicas);
  const special = pick(random, ids);
  const others = ids.filter((id) => id !== special);
  const at = random.integer(2_000, duration * 1_000 - 1_500);
  const deploy = (on: unknown, version: number): Settings => ({ upgrade: { on, do: 'deploy', version } });
  const outage = { at: 0, for: at + 1_500, fault: { [pick(random, ['crash', 'partition'])]: special } };
  const absent = [{ at: 0, fault: deploy(others, 2) }, outage];
  const rolledBack = [
    { at: 0, fault: deploy(ids, 2) },
    { at: at + random.integer(1, 500), fault: deploy(special, 1) },
  ];
  return [
    ...pick(random, [absent, rolledBack]),
    { at, fault: { upgrade: { on: 'leader', do: 'activate', version: 2 } } },
    // Often keep few of the other faults, because an activation needs a leader that hears from every member.
    ...timeline.slice(0, pick(random, [0, 2, Infinity])),
  ];
}

/** Returns steps for the faults in their order, at random times. They tend to be early, so that much follows. */
function spread(random: SimulatedRandom, duration: number, faults: readonly Settings[]): StepDocument[] {
  const lastMs = pick(random, [1_000, duration * 500, duration * 1_000 - 2]);
  const times = faults.map(() => random.integer(0, lastMs)).sort((a, b) => a - b);
  return faults.map((fault, position) => ({ at: times[position] ?? 0, fault }));
}

function rollout(random: SimulatedRandom, { cluster }: ScenarioDocument): Settings[] {
  const version = pick(random, [2, 2, 3]);
  const step = (action: string, on: unknown, to = version): Settings => ({
    upgrade: { on, do: action, version: to },
  });
  const ids = Array.from({ length: cluster.replicas + Number(cluster.spares ?? 0) }, (_, at) => `n${at + 1}`);
  // Leave out a member, which must block the activation, or the spares, which must not be added after it.
  const left = pick(random, [[], [pick(random, ids)], ids.slice(cluster.replicas)]);
  const upgraded = ids.filter((id) => !left.includes(id));
  const deploys =
    upgraded.length > 0 && random.chance(400)
      ? [step('deploy', upgraded)]
      : upgraded.map((id) => step('deploy', id));
  const later = Array.from({ length: random.integer(0, 4) }, () =>
    random.chance(500)
      ? step('deploy', pick(random, ['leader', ...ids]), random.integer(1, 4))
      : step('activate', pick(random, ['leader', 'leader', '1 random']), random.integer(1, 4)),
  );
  return [...deploys, step('activate', 'leader'), ...later];
}

function divergence(random: SimulatedRandom, { cluster, workload }: ScenarioDocument): Settings[] {
  const member = (): string => `n${random.integer(1, cluster.replicas + 1)}`;
  const check = (): Settings => ({ consistency: { on: pick(random, ['leader', '1 random']), do: 'check' } });
  const repair = (on: string, from: string): Settings => ({ consistency: { on, do: 'repair', from } });
  const corrupt = (on: string): Settings => ({
    consistency: { on, do: pick(random, ['corrupt', 'corrupt', 'misapply']) },
  });
  // Checks and repairs of replicas that agree must raise no alarm.
  if ('calls' in workload || random.chance(100))
    return [check(), repair(pick(random, ['leader', member()]), '2 random'), check()];
  const victim = member();
  const first = corrupt(pick(random, [victim, victim, victim, 'leader', '2 random']));
  const later = Array.from({ length: random.integer(1, 5) }, () =>
    pick(random, [
      check,
      check,
      () => repair(victim, '2 random'),
      () => repair(member(), victim),
      () => corrupt(member()),
    ])(),
  );
  return [first, ...later];
}
