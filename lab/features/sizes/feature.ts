import type { Sizes } from '../../../src/platform/sizes.ts';
import { pick } from '../../generators/families.ts';
import type { Scenario } from '../../scenario/scenario.ts';
import { keyword } from '../../scenario/settings.ts';
import type { SimulatedRandom } from '../../world/simulated/engine/random.ts';
import type { Simulation } from '../../world/simulated/engine/simulation.ts';
import { productionSizes } from '../../world/simulated/engine/sizes.ts';
import type { Feature } from '../contract.ts';

const SMALL_PER_MILLE = 350;
/** The chance that each size is small in such a run. With all of them at once, one would hide another. */
const EACH_PER_MILLE = 700;

/** Values that a run of a few seconds reaches. */
const smallValues: Readonly<Record<keyof Sizes, readonly number[]>> = {
  socketBatchBytes: [256, 1024],
  socketFlushBytes: [64, 256],
  socketWrittenSlotsMax: [1, 3],
  channelBatchBytesMax: [128, 512],
  queuedAnswerBytesMax: [256, 2048],
  queuedEventBytesMax: [128, 1024],
  turnEventMessagesMax: [1, 2],
  firstTurnQueries: [1, 2],
  deferApplyEntriesMin: [1, 3],
  repairEntriesMax: [4, 16],
  backupChunkBytes: [100, 1000],
  announcedGroupsMax: [1, 2],
  syncBatchBytes: [256, 1024],
  reclaimBatchBytes: [256, 1024],
  segmentWindowBytes: [1000, 4096],
  segmentSearchBytes: [16, 500],
  headerBufferBytes: [1, 100],
  readSpanBytesMax: [512, 2048],
  snapshotSyncBytes: [128, 1024],
  firstScanRows: [1, 2],
  restoreBatchRows: [2, 8],
  recordsPerRead: [1, 3],
  coordinationWorkAtOnce: [1, 8],
  undoStepChanges: [1, 8],
};

/** `cluster.sizes`. The seed chooses the values, so that scenario files do not depend on the names of internal constants. */
export const sizesFeature: Feature = {
  name: 'sizes',
  settings: {
    cluster: {
      sizes: keyword(['production', 'small'])
        .optional()
        .describe('With `small`, the seed draws small internal batches and buffers. Only in the simulator.'),
    },
  },
  vary: (random, document) =>
    random.chance(SMALL_PER_MILLE)
      ? { ...document, cluster: { ...document.cluster, sizes: 'small' } }
      : document,
  notOnProcesses: ({ cluster }) => ({
    '`cluster.sizes`: real processes keep the production sizes': cluster.sizes === 'small',
  }),
  simulate({ scenario, simulation }) {
    chooseSizes(simulation, scenario);
    return undefined;
  },
};

/** Gives the simulation the sizes that the scenario asks for. */
export function chooseSizes(simulation: Simulation, { cluster }: Scenario): void {
  if (cluster.sizes === 'small') simulation.sizes = drawSizes(simulation.random);
}

/** Each size has its own stream, so that a new size does not change the others. */
function drawSizes(parent: SimulatedRandom): Sizes {
  const drawn = Object.entries(smallValues).flatMap(([name, values]) => {
    const random = parent.stream(`size ${name}`);
    return random.chance(EACH_PER_MILLE) ? [[name, pick(random, values)]] : [];
  });
  return { ...productionSizes, ...Object.fromEntries(drawn) };
}
