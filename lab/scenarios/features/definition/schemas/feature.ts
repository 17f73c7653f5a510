import type { SimulatedRandom } from '../../../../worlds/world/simulated/engine/random.ts';
import type { ScenarioDocument } from '../../../generators/document.ts';
import { pick } from '../../../generators/families.ts';
import type { Feature } from '../../contract.ts';

/** The share of the ledger's scenarios with replicated writes whose schemas take time, in thousandths. */
const PER_MILLE = 400;

/** Draws `workload.definition.schemas-take`, which `definitionFeature` runs. See docs/internals/lab-features.md#replicated-writes. */
export const slowSchemasFeature: Feature = {
  name: 'slow-schemas',
  needs: 'definition',
  vary,
  isUsed: ({ workload }) => 'schemas-take' in Object(workload.definition),
  isVariant: true,
  companions: ['writes', 'sessions', 'clients'],
  situations: {
    'src/definition/replica/plugin/leader/member-shares.js': {
      "a member's calls wait for a schema": 'void settled.then(() => this.#onSchemasSettled(member));',
    },
    'src/definition/replica/writes/draft.js': {
      'a batch ends at a call whose schema is pending': [
        "if (awaited === 'pending')",
        "awaited === 'pending'",
      ],
    },
  },
};

/** The key-value commands of a member wait behind its schemas, so no scenario that times them gets slow ones. */
function vary(random: SimulatedRandom, document: ScenarioDocument): ScenarioDocument {
  const { workload, expect } = document;
  const isTimed = 'rate-recovers' in expect || 'majority-serves-within' in expect;
  if (!('replicate' in Object(workload.definition)) || isTimed || !random.chance(PER_MILLE)) return document;
  const definition = {
    ...Object(workload.definition),
    'schemas-take': pick(random, ['5ms', '50ms', '300ms']),
  };
  return { ...document, workload: { ...workload, definition } };
}
