import type { SimulatedRandom } from '../../../worlds/world/simulated/engine/random.ts';
import type { ScenarioDocument, Settings, StepDocument } from '../../generators/document.ts';
import { pick } from '../../generators/families.ts';

/** The shares of scenarios, in thousandths, that get a recovery drill: with several groups, and with one. */
const HOSTED_PER_MILLE = 350;
const SINGLE_PER_MILLE = 150;
/** The share among scenarios with bit rot, where the tools have the most to decide. */
const DAMAGED_PER_MILLE = 500;

/** Adds a recovery drill to a share of the scenarios. */
export function withDrills(random: SimulatedRandom, document: ScenarioDocument): ScenarioDocument {
  const { cluster, timeline, duration } = document;
  const groups = Number(cluster.groups ?? 1);
  const rot = timeline.find(({ fault }) => 'rot' in Object(fault.disk));
  const share = rot !== undefined ? DAMAGED_PER_MILLE : groups > 1 ? HOSTED_PER_MILLE : SINGLE_PER_MILLE;
  if (!random.chance(share)) return document;
  const group = random.integer(1, groups + 1);
  const action = pick(random, ['verify', 'recover', 'recover', 'restore']);
  const few = cluster.replicas >= 3 ? ['1 random', '2 random', 'majority'] : ['1 random'];
  const drill: Settings = {
    on: action === 'restore' ? '1 random' : pick(random, ['all', 'all', ...few]),
    do: action,
    ...(group === 1 ? {} : { group: `g${group}` }),
    ...(action !== 'verify' && random.chance(400) ? { interrupted: true } : {}),
    ...(action !== 'verify' && random.chance(600) ? { client: pick(random, ['fail', 'follow']) } : {}),
  };
  // Directories are most interesting just after bit rot or a power loss, or while a fault makes logs diverge.
  const after = rot ?? (timeline.length > 0 && random.chance(700) ? pick(random, timeline) : undefined);
  const lastMs = duration * 1_000 - 2;
  const at =
    after === undefined
      ? random.integer(0, lastMs)
      : Math.min(lastMs, after.at + random.integer(1, (after.for ?? pick(random, [5, 2_000])) + 1));
  const step: StepDocument = { at, fault: { ...(random.chance(400) ? { burst: 10 } : {}), drill } };
  return { ...document, timeline: [...timeline, step] };
}
