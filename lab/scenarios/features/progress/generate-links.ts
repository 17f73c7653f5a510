import type { NodeId } from '../../../../src/raft/identity.ts';
import { idsUpTo } from '../../../model/scenario/checks/membership-checks.ts';
import type { SimulatedRandom } from '../../../worlds/world/simulated/engine/random.ts';
import type { ScenarioDocument, Settings } from '../../generators/document.ts';
import { pick } from '../../generators/families.ts';
import { restrictToFaultModel } from '../../generators/fault-model.ts';
import { electionTimeoutMsOf, lastingFault, withLastingFault } from '../../generators/generate-lasting.ts';
import { canHaveLastingFaults } from './generate.ts';

/** The share, in thousandths, of the scenarios that could have faults that stay, but have none yet. */
const LASTING_PER_MILLE = 160;
/** The share of those that grow to five members. */
const FIVE_PER_MILLE = 600;
/** The chance that a faulty member loses single links, instead of getting another fault. */
const LINKS_PER_MILLE = 650;

/** Gives each member of a minority its own fault that stays, which mostly cuts only some of its links. */
export function withLastingLinks(random: SimulatedRandom, document: ScenarioDocument): ScenarioDocument {
  const { cluster, expect } = document;
  if (
    !canHaveLastingFaults(document) ||
    'majority-serves-within' in expect ||
    !random.chance(LASTING_PER_MILLE)
  )
    return document;
  // The steps that name a spare would name a member of a larger cluster.
  const replicas = !('spares' in cluster) && random.chance(FIVE_PER_MILLE) ? 5 : cluster.replicas;
  const electionMs = electionTimeoutMsOf(document);
  const majority = [...idsUpTo(replicas)];
  const minority = takeSome(random, majority, Math.floor((replicas - 1) / 2));
  let varied: ScenarioDocument = { ...document, cluster: { ...cluster, replicas } };
  for (const id of minority) {
    const fault = random.chance(LINKS_PER_MILLE)
      ? cutLinks(random, id, majority)
      : lastingFault(random, id, electionMs);
    varied = withLastingFault(random, varied, fault, electionMs);
  }
  // The fault model excludes some combinations, such as a cut link and a disk that hangs.
  return restrictToFaultModel(varied).timeline.length === varied.timeline.length ? varied : document;
}

/** The member keeps at least one link into the majority, through which it can disturb the others. */
function cutLinks(random: SimulatedRandom, on: NodeId, majority: readonly NodeId[]): Settings {
  const from = takeSome(random, [...majority], random.integer(1, majority.length));
  return { partition: { on, from, direction: pick(random, ['both', 'both', 'incoming', 'outgoing']) } };
}

/** Removes `count` random ids from the list, and returns them. */
function takeSome(random: SimulatedRandom, ids: NodeId[], count: number): NodeId[] {
  return Array.from({ length: count }).flatMap(() => ids.splice(random.integer(0, ids.length), 1));
}
