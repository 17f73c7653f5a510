import type { ScenarioDocument } from '../../fuzz/candidate.ts';
import { pick } from '../../generators/families.ts';
import type { SimulatedRandom } from '../../world/simulated/engine/random.ts';

/** The share, in thousandths, of the scenarios with external clients. */
const LONG_QUERIES_PER_MILLE = 400;

/** Declares queries as possibly long in a share of the scenarios. */
export function withLongQueries(parent: SimulatedRandom, document: ScenarioDocument): ScenarioDocument {
  const { workload } = document;
  if (!('outside' in workload)) return document;
  // The stream depends on the scenario, because callers may generate many scenarios from one parent stream.
  const random = parent.stream(`long queries of ${JSON.stringify(document)}`);
  if (!random.chance(LONG_QUERIES_PER_MILLE)) return document;
  return { ...document, workload: { ...workload, 'long-queries': pick(random, ['some', 'all', 'all']) } };
}
