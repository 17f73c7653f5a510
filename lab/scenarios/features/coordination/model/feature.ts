import type { Feature } from '../../contract.ts';

/** The share, in thousandths, of the scenarios with the coordination workload whose participants use the model. */
const MODEL_PER_MILLE = 150;

/** `workload.coordination.model`, which `coordinationFeature` runs. */
export const modelFeature: Feature = {
  name: 'model',
  needs: 'coordination',
  isUsed: ({ workload }) => 'model' in Object(workload.coordination),
  focusPerMille: 30,
  generateLast(random, document) {
    const { workload } = document;
    if (workload.coordination === undefined || !random.chance(MODEL_PER_MILLE)) return document;
    // A large state would take too long in tiny or paced snapshot chunks, and on a slow link.
    const large = !/"(chunk|bytes-per-second|bandwidth|tcp)"/.test(JSON.stringify(document));
    const coordination = { ...Object(workload.coordination), model: { large } };
    return { ...document, workload: { ...workload, coordination } };
  },
  situations: {
    'lab/scenarios/features/coordination/model/episode.js': {
      'an answer is compared': 'expect(call, actual, expected) {',
    },
    'src/coordination/put-batcher.js': {
      'a batch of puts is full': ['#sendTogether(puts) {', 'puts.length === PUTS_MAX'],
    },
    'src/coordination/watches/key-events.js': { 'a watch searches a large event': 'function searchIndex(' },
  },
};
