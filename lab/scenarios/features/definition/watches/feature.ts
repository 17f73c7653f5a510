import type { SimulatedRandom } from '../../../../worlds/world/simulated/engine/random.ts';
import type { Aim } from '../../../generators/aims.ts';
import type { ScenarioDocument } from '../../../generators/document.ts';
import { pick } from '../../../generators/families.ts';
import type { Feature } from '../../contract.ts';

/** The share of the ledger's scenarios that have watches, in thousandths. */
const PER_MILLE = 250;

const LIGHT_LOAD = { clients: 2, 'operations-per-second': 10, timeout: '300ms', 'reads-at': 'served' };

/** Followers install snapshots after short partitions. After a long one, a waiting read would hide that a watch has missed one. */
const atSnapshots: Aim = (random) => ({
  cluster: {
    snapshots: { entries: 10, 'keep-entries': 0, chunk: '16KiB', 'bytes-per-second': 0 },
    slices: { steps: pick(random, [1, 4]) },
  },
  workload: LIGHT_LOAD,
  steps: [700, 1_200, 1_700, 2_200, 2_700].map((at) => [
    at,
    random.integer(30, 120),
    { burst: 20, partition: 'one follower' },
  ]),
});

/** A follower that its leader cannot hear fills its small window, and stays behind for longer than a watch's timeout. */
const atStuckFollowers: Aim = () => ({
  cluster: { snapshots: { entries: 1_000 }, limits: { message: '1KiB', window: '1KiB' } },
  workload: LIGHT_LOAD,
  duration: 6,
  steps: [[2_500, 3_400, { burst: 20, partition: { on: 'one follower', direction: 'outgoing' } }]],
});

/** Watches move between leaders. */
const atMoves: Aim = (random) => ({
  steps: [500, 1_600, 2_700].map((at) => [
    at,
    random.integer(300, 900),
    { [pick(random, ['crash', 'partition', 'pause'])]: 'leader' },
  ]),
});

/** Draws `workload.definition.watches`, which `definitionFeature` runs. See docs/internals/lab-features.md#watches. */
export const watchesFeature: Feature = {
  name: 'watches',
  needs: 'definition',
  vary,
  isUsed: ({ workload }) => 'watches' in Object(workload.definition),
  isVariant: true,
  aim: (random, document) => pick(random, [atSnapshots, atStuckFollowers, atMoves])(random, document),
  companions: ['writes', 'clients', 'membership', 'hosts'],
  situations: {
    'src/definition/replica/plugin/watches/query-runs.js': {
      'a query takes over the run of another': ['const bytesBefore = ', 'run.number > query.runsSeen'],
      'a query takes over a stale run': [
        'const bytesBefore = ',
        'run.number > query.runsSeen && run.isStale',
      ],
    },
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
