import { duration, section } from '../../../model/scenario/settings.ts';
import type { ScenarioDocument } from '../../generators/document.ts';
import type { Feature } from '../contract.ts';

const BURSTS_PER_MILLE = 250;

const bursts = section({
  every: duration({ positive: true }).describe('The mean interval between the bursts of each workload.'),
})
  .transform(({ every }) => ({ everyMs: every }))
  .optional()
  .describe(
    "Makes each workload sometimes start 10 to 30 calls at once on one client, including transactions, deletes and operators' calls. Only in the simulator.",
  );

/** `workload.bursts`. Each workload makes its own bursts, with `SimulatedRun.bursts`. */
export const burstsFeature: Feature = {
  name: 'bursts',
  settings: { workload: { bursts } },
  generateLast: (random, document) =>
    random.chance(BURSTS_PER_MILLE) && !hasFixedRate(document)
      ? { ...document, workload: { ...document.workload, bursts: { every: '4s' } } }
      : document,
  situations: {
    'lab/worlds/workload/bursts.js': {
      'a client makes a burst of calls': 'return this.#random.integer(CALLS_MIN',
    },
  },
  notOnProcesses: ({ workload }) => ({ '`workload.bursts`: none are made': workload.bursts !== undefined }),
};

/** `rate-recovers` judges a rate that the cluster can just sustain, and a burst would exceed it. */
const hasFixedRate = ({ expect }: ScenarioDocument): boolean => 'rate-recovers' in expect;
