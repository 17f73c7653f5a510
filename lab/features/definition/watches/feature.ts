import type { ScenarioDocument } from '../../../generators/document.ts';
import type { SimulatedRandom } from '../../../world/simulated/engine/random.ts';
import type { Feature } from '../../contract.ts';

/** The share of the ledger's scenarios that have watches, in thousandths. */
const PER_MILLE = 250;

/** Draws `workload.definition.watches`, which `definitionFeature` runs. See docs/internals/lab-features.md#watches. */
export const watchesFeature: Feature = {
  name: 'watches',
  needs: 'definition',
  vary,
  isUsed: ({ workload }) => 'watches' in Object(workload.definition),
  isVariant: true,
  companions: ['writes', 'clients', 'membership', 'hosts'],
  situations: {
    'src/common/watches/feed.js': {
      'a viewer joins a watch that has a result': ['this.#joining.add(viewer);', 'this.latest !== null'],
      'a watch continues on another replica': ['const known = ', 'this.latest !== null && !this.#isFresh'],
    },
  },
};

function vary(random: SimulatedRandom, document: ScenarioDocument): ScenarioDocument {
  const { workload } = document;
  if (!('definition' in workload) || !random.chance(PER_MILLE)) return document;
  return {
    ...document,
    workload: { ...workload, definition: { ...Object(workload.definition), watches: true } },
  };
}
