import type { Sizes } from '../../../../src/platform/sizes.ts';
import type { Scenario } from '../../../model/scenario/scenario.ts';
import { keyword } from '../../../model/scenario/settings.ts';
import type { SimulatedRandom } from '../../../worlds/world/simulated/engine/random.ts';
import type { Simulation } from '../../../worlds/world/simulated/engine/simulation.ts';
import { productionSizes } from '../../../worlds/world/simulated/engine/sizes.ts';
import type { ScenarioDocument } from '../../generators/document.ts';
import { pick } from '../../generators/families.ts';
import type { Feature } from '../contract.ts';

const TINY_PER_MILLE = 350;
const HOSTED_PER_MILLE = 700;
/** The chance that each size is small in such a run. With all of them at once, one would hide another. */
const EACH_PER_MILLE = 700;

/** A real disk always preallocates. The storage does so only if eight commits fit. */
const ZEROS_AHEAD_BYTES = [0, 2048, 4096];

type Values = Readonly<Record<keyof Sizes, readonly number[]>>;

/**
 * Values that a run of a few seconds reaches. `small` draws only these. Do not change them, because saved scenarios
 * must keep their runs.
 */
const smallValues = {
  socketBatchBytes: [256, 1024],
  socketFlushBytes: [64, 256],
  socketWrittenSlotsMax: [1, 3],
  queuedAnswerBytesMax: [256, 2048],
  queuedEventBytesMax: [128, 1024],
  turnEventMessagesMax: [1, 2],
  firstTurnQueries: [1, 2],
  deferApplyEntriesMin: [1, 3],
  repairEntriesMax: [4, 16],
  archiveFileBytes: [2000, 20_000],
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
} satisfies Partial<Values>;

/** `tiny` draws every size. */
const tinyValues: Values = {
  ...smallValues,
  compressFromBytes: [1, 1, 64],
  // The simulated codecs make a small body larger.
  compressedShareMax: [1.5, 100],
  compressionSkipFactorMax: [0, 1],
  commitArenaBytesMax: [200, 600],
  preallocatingCommitBytesMax: [150, 300],
  readGapBytesMax: [0, 200],
  indexedBlocksMax: [64, 256],
  unpacedReclaimLogsMax: [0, 1],
  reclaimPassBytes: [1, 256],
  droppedLogsPerSegment: [1],
  droppedLogAllowanceBytes: [256, 2048],
  eraseBatchKeys: [2, 8],
  levelCompactionBytes: [256, 2048],
  largeLogBlocks: [1, 4],
  snapshotPieceBytes: [16, 100],
  sequentialReadBytes: [300, 1000],
  separatePayloadBytes: [0, 16],
  writerKeptBytesMax: [64, 256],
  writerBufferBytes: [1, 64],
  cachedRoutesMax: [2],
  stringCacheSlots: [1, 8],
  trackedRefusalsMax: [1, 2],
  trackedEventsMax: [1, 2],
  frameFastGrowthBytes: [16, 200],
  frameFastGrowthBytesMax: [64, 512],
  readAheadBlocksMax: [2, 4],
};

/** `cluster.sizes`. The seed chooses the values, so that scenario files do not depend on the names of internal constants. */
export const sizesFeature: Feature = {
  name: 'sizes',
  settings: {
    cluster: {
      sizes: keyword(['production', 'small', 'tiny'])
        .optional()
        .describe(
          'With `small`, the seed draws small internal batches and buffers. With `tiny`, it also draws small thresholds for the storage and the transport. Only in the simulator.',
        ),
    },
  },
  vary: withTinySizes,
  notOnProcesses: ({ cluster }) => ({
    '`cluster.sizes`: real processes keep the production sizes':
      (cluster.sizes ?? 'production') !== 'production',
  }),
  simulate({ scenario, simulation }) {
    chooseSizes(simulation, scenario);
    return undefined;
  },
};

/** Gives the simulation the sizes that the scenario asks for. */
export function chooseSizes(simulation: Simulation, { cluster }: Scenario): void {
  if (cluster.sizes === 'small') simulation.sizes = drawSizes(simulation.random, smallValues);
  if (cluster.sizes !== 'tiny') return;
  simulation.sizes = drawSizes(simulation.random, tinyValues);
  simulation.zerosAheadBytes = pick(simulation.random.stream('zeros ahead'), ZEROS_AHEAD_BYTES);
}

/** Only tiny sizes let a run compress, so these runs get a codec more often. Hosts batch the blocks of several groups. */
function withTinySizes(random: SimulatedRandom, document: ScenarioDocument): ScenarioDocument {
  const isHosted = 'groups' in document.cluster;
  if (!random.chance(isHosted ? HOSTED_PER_MILLE : TINY_PER_MILLE)) return document;
  const codec = random.chance(isHosted ? HOSTED_PER_MILLE : TINY_PER_MILLE) && { codec: 'gzip' };
  return { ...document, cluster: { ...document.cluster, ...codec, sizes: 'tiny' } };
}

/** Each size has its own stream, so that a new size does not change the others. */
function drawSizes(parent: SimulatedRandom, choices: Partial<Values>): Sizes {
  const drawn = Object.entries(choices).flatMap(([name, values]) => {
    const random = parent.stream(`size ${name}`);
    return random.chance(EACH_PER_MILLE) ? [[name, pick(random, values)]] : [];
  });
  return { ...productionSizes, ...Object.fromEntries(drawn) };
}
