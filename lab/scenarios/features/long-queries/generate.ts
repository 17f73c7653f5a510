import type { SimulatedRandom } from '../../../worlds/world/simulated/engine/random.ts';
import type { ScenarioDocument } from '../../generators/document.ts';
import { pick } from '../../generators/families.ts';

/** The share, in thousandths, of the scenarios with external clients. */
const LONG_QUERIES_PER_MILLE = 400;

/** Declares queries as possibly long in a share of the scenarios. */
export function withLongQueries(random: SimulatedRandom, document: ScenarioDocument): ScenarioDocument {
  const { workload } = document;
  if (!('outside' in workload)) return document;
  if (!random.chance(LONG_QUERIES_PER_MILLE)) return document;
  return { ...document, workload: { ...workload, 'long-queries': pick(random, ['some', 'all', 'all']) } };
}
