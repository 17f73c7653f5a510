import type { SimulatedRandom } from '../../../../worlds/world/simulated/engine/random.ts';
import type { ScenarioDocument } from '../../../generators/document.ts';
import type { Feature } from '../../contract.ts';

/** The share of the ledger's scenarios with external clients that also have new ones, in thousandths. */
const PER_MILLE = 500;

/** Draws `workload.definition.new-clients`, which `definitionFeature` runs. See docs/internals/lab-features.md#deploys-of-a-definition. */
export const newClientsFeature: Feature = {
  name: 'new-clients',
  needs: 'definition',
  vary,
  isUsed: ({ workload }) => 'new-clients' in Object(workload.definition),
  isVariant: true,
  companions: ['clients', 'writes'],
  situations: {
    'src/client/unknown-query.js': { 'a follower lacks the query of a client': 'this.retries += 1;' },
  },
};

function vary(random: SimulatedRandom, document: ScenarioDocument): ScenarioDocument {
  const { workload } = document;
  if (!('definition' in workload) || (workload.outside ?? 'none') === 'none' || !random.chance(PER_MILLE))
    return document;
  const definition = { ...Object(workload.definition), 'new-clients': true };
  return { ...document, workload: { ...workload, definition } };
}
